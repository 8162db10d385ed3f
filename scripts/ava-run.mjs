import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import { join } from 'node:path';
import { root } from './root.mjs';

const cli = join(root, 'node_modules', 'ava', 'entrypoints', 'cli.js');

/** Runs AVA with its usual output passed through live, and counts its results from that output.
 * @param {string[]} selection file patterns and options for AVA
 * @param {Record<string, string>} variables added to the environment
 * @returns {Promise<{ passed: number, failed: number, skipped: number, failedTitles: string[] }>}
 */
export async function runAva(selection, variables) {
  const env = { ...(process.stdout.isTTY && { FORCE_COLOR: '1' }), ...process.env, ...variables };
  const ava = spawn(process.execPath, [cli, ...selection], { cwd: root, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const finished = new Promise((resolve, reject) => ava.once('error', reject).once('close', resolve));
  /**
   * The terminal sends SIGINT to AVA directly.
   * @param {NodeJS.Signals} signal
   */
  const interrupt = (signal) => {
    if (signal === 'SIGTERM') ava.kill(signal);
  };
  process.on('SIGTERM', interrupt).on('SIGINT', interrupt);
  const tally = new AvaTally();
  for await (const line of createInterface({ input: ava.stdout })) {
    process.stdout.write(`${line}\n`);
    tally.add(stripVTControlCharacters(line));
  }
  const exitCode = await finished;
  process.off('SIGTERM', interrupt).off('SIGINT', interrupt);
  return tally.result(exitCode === 0);
}

/**
 * Counts results from AVA's per-test lines, because AVA's summary omits the number of passed tests after a failure. A
 * count that disagrees with the summary or the exit code is reported as a failure.
 */
export class AvaTally {
  passed = 0;
  /** @type {string[]} */
  failedTitles = [];
  skipped = 0;
  summing = false;
  /** @type {number | undefined} */
  passedBySummary = undefined;

  /** @param {string} line without colours */
  add(line) {
    if (/^ {2}─$/.test(line)) this.summing = true;
    if (this.summing) {
      const summary = /^ {2}(\d+) tests? passed$/.exec(line);
      if (summary) this.passedBySummary = Number(summary[1]);
    } else if (/^ {2}[✔√] /.test(line)) this.passed += 1;
    else if (/^ {2}[✖×✘] /.test(line)) this.failedTitles.push(line);
    else if (/^ {2}- \[skip\] /.test(line)) this.skipped += 1;
  }

  /** @param {boolean} avaSucceeded */
  result(avaSucceeded) {
    const { passed, skipped, passedBySummary, failedTitles } = this;
    const failed = failedTitles.length;
    // The summary has no "passed" line if every test was skipped.
    const agreed = avaSucceeded ? failed === 0 && (passedBySummary ?? 0) === passed : failed > 0;
    return { passed, failed: agreed ? failed : Math.max(1, failed), skipped, failedTitles };
  }
}
