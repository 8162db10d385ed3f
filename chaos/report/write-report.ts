/** Writes a run's history.ndjson, verdicts.json, report.html and, if there is one, counterexample.html. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { writeUserFile } from '../../src/adapters/disk/user-files.js';
import { serializeHistory } from '../history.js';
import type { RunResult } from '../run/run-scenario.js';
import { timelineHtml } from './timeline.js';
import { reportOf, type ReportData } from './report-data.js';
import { reportPage } from './report-page.js';

export async function writeReport(folder: string, run: RunResult): Promise<ReportData> {
  const report = reportOf(run);
  const found = run.result.verdicts.flatMap(({ violations }) => violations).find((one) => one.counterexample);
  await mkdir(folder, { recursive: true });
  await Promise.all([
    writeUserFile(join(folder, 'history.ndjson'), serializeHistory(run.history)),
    writeUserFile(join(folder, 'verdicts.json'), `${JSON.stringify(report, null, 2)}\n`),
    writeUserFile(join(folder, 'report.html'), reportPage(report)),
    ...(found?.counterexample === undefined
      ? []
      : [writeUserFile(join(folder, 'counterexample.html'), timelineHtml(found.counterexample))]),
  ]);
  return report;
}
