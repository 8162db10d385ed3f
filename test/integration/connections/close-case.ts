import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { ConnectOptions } from '../../../src/index.js';
import type { Cases } from '../engines/cases.js';

const CLOSE_APP = fileURLToPath(new URL('./close-app.js', import.meta.url));

interface CloseReport {
  readonly outcomes: Record<string, string>;
  readonly written: number;
  readonly leaseEnded: boolean;
}

/** Runs close-app.ts, which connects with the options that `target` returns. */
export function closeCase(target: () => ConnectOptions, watches = true): Cases {
  return {
    'close() settles every feature in use, reports writes truthfully and lets the process exit': async (t, connect) => {
      const args = [CLOSE_APP, JSON.stringify(target()), String(watches)];
      const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 120_000 });
      const { outcomes, written, leaseEnded } = JSON.parse(stdout) as CloseReport;
      for (const [feature, outcome] of Object.entries(outcomes)) t.regex(outcome, /^(ok|refused)$/, feature);
      t.like(outcomes, { get: 'ok', put: 'ok', idempotentPut: 'ok', watch: 'ok', lock: 'refused' });
      t.true(leaseEnded);
      const db = await connect(t);
      for (const feature of ['put', 'update', 'collection', 'session'])
        t.is((await db.get(`close/${feature}`)).found, outcomes[feature] === 'ok', feature);
      const stored = await db.getMany(Array.from({ length: 600 }, (_, index) => `close/batch/${index}`));
      t.is(stored.filter(({ result }) => result.found).length, written);
    },
  };
}
