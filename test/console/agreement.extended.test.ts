/** Compares the text of the console page and of `fulcrum top` with the counts of an independent client. */
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import type { Browser, Page } from 'playwright-core';
import { startChaosCluster, type ChaosCluster } from '../../chaos/index.js';
import type { LevelTable } from '../../src/console/figure-types.js';
import { RunningCli } from '../integration/cli/run-cli.js';
import { hasBrowser, launchBrowser } from './browser.js';
import { MeasuringApplication, type CompletedCall } from './measuring-application.js';
import { MINUTES_5, openPage, shoot, WAIT_MS, withBrowser } from './open-page.js';

/** The displayed period ends about this long ago, because the nodes and the console each report once a second. */
const DISPLAY_LAG_MS = 1_500;
/** Allows for the unknown offset between the two periods. Counting retries or forwarded writes exceeds it. */
const COUNT_TOLERANCE = 0.2;
/** A wider interval, of the page or of the application, would agree with almost any measurement. */
const INTERVAL_WIDTH_MAX = 0.3;
const AGREEING_READINGS = 3;

type Row = Readonly<Record<'side' | 'level' | 'rate' | 'stale' | 'success', string>>;
interface Reading {
  readonly scope: string;
  readonly rows: readonly Row[];
}

let cluster: ChaosCluster;
let browser: Browser;

test.before(async (t) => {
  t.timeout(MINUTES_5);
  if (!hasBrowser) return;
  cluster = await startChaosCluster({ zones: ['eu', 'us', 'ap'], counterfactuals: 1, toxiproxy: 'embedded' });
  browser = await launchBrowser();
});

test.after.always(async () => {
  if (hasBrowser) await Promise.allSettled([cluster.stop(), browser.close()]);
});

function readPage(page: Page): Promise<Reading> {
  return page.evaluate(`({
    scope: document.querySelector('#levels-note').textContent,
    rows: [...document.querySelectorAll('[data-side] [data-level]')].map((row) => {
      const text = (selector) => row.querySelector(selector).innerText.replace(/\\s+/g, ' ').trim();
      return { side: row.parentElement.dataset.side, level: row.dataset.level, rate: text('.rate'),
        stale: text('[data-column=stale]'), success: text('[data-column=success]') };
    }),
  })`);
}

function readTop(top: RunningCli): Reading {
  const line = Buffer.from(top.out.split('\n').at(-2)!, 'latin1').toString();
  const { scope, sides } = (JSON.parse(line) as { figures: LevelTable }).figures;
  const rows = sides.flatMap(({ nodes, levels }) =>
    levels.map(({ level, rate, stale, success }) => ({
      side: nodes.join(' '),
      level,
      rate,
      stale: `${stale.text} ${stale.remark}`,
      success: `${success.text} ${success.remark}`,
    })),
  );
  return { scope, rows };
}

const numberIn = (text: string, pattern: RegExp, fallback = NaN): number => Number(pattern.exec(text)?.[1] ?? fallback);
const isClose = (shown: number, counted: number): boolean => Math.abs(shown - counted) <= COUNT_TOLERANCE * counted + 1;

/** Each read that the application saw as stale is stale at the nodes too. A concurrent read may be either. */
function staleCheck(cell: string, reads: readonly CompletedCall[], isPartitioned: boolean): Record<string, boolean> {
  const shareOf = (wanted: string): number => reads.filter(({ outcome }) => outcome === wanted).length / reads.length;
  const [stale, concurrent] = [shareOf('stale'), shareOf('concurrent')];
  const low = numberIn(cell, /above ([\d.]+)/, numberIn(cell, /([\d.]+)–/, 0)) / 100;
  const high = numberIn(cell, /(?:below |–)([\d.]+)/, 100) / 100;
  const isInformative = isPartitioned
    ? /^(unknown|above)/.test(cell)
    : Math.max(high - low, concurrent) <= INTERVAL_WIDTH_MAX;
  return {
    [`${stale} stale and ${concurrent} concurrent`]: isInformative && low <= stale + concurrent && stale <= high,
  };
}

/** Returns the figures of one row that the application's counts contradict. */
function rowMismatches(row: Row, scope: string, all: readonly CompletedCall[], isPartitioned: boolean): string[] {
  const endMs = Date.now() - DISPLAY_LAG_MS;
  const own = all.filter(({ node, level }) => level === row.level && row.side.includes(node));
  if (own.length === 0) return row.rate.startsWith('0 calls') ? [] : ['no calls'];
  const last = (seconds: number) => own.filter(({ atMs }) => atMs <= endMs && atMs > endMs - seconds * 1_000);
  const seconds = numberIn(scope, /last (\d+) s/);
  const calls = last(seconds).filter(({ call }) => call !== 'scan');
  const scans = last(seconds).length - calls.length;
  const failed = calls.filter(({ outcome }) => outcome === 'failed').length;
  const reads = last(numberIn(scope, /stale reads: (\d+) s/, seconds)).filter(
    ({ call, outcome }) => call === 'get' && outcome !== 'failed',
  );
  const checks = {
    [`${calls.length / seconds} calls/s`]: isClose(numberIn(row.rate, /([\d.]+) calls/), calls.length / seconds),
    [`${scans / seconds} scans/s`]: isClose(numberIn(row.rate, /([\d.]+) scan/, 0), scans / seconds),
    [`${failed} failed`]: isClose(numberIn(row.success, /(\d+) failed/, 0), failed),
    [`${calls.length - failed} of ${calls.length} succeeded`]:
      Math.abs(parseFloat(row.success) / 100 - (1 - failed / calls.length)) <= 0.03,
    ...(reads.length === 0 ? {} : staleCheck(row.stale, reads, isPartitioned)),
  };
  return Object.keys(checks).filter((name) => checks[name] === false);
}

function mismatches({ scope, rows }: Reading, sides: readonly string[], calls: readonly CompletedCall[]): string[] {
  const shown = [...new Set(rows.map(({ side }) => side))].join(' | ');
  if (shown !== sides.join(' | ') || numberIn(scope, /last (\d+) s/, 0) < 6) return [`${shown}: ${scope}`];
  return rows.flatMap((row) =>
    rowMismatches(row, scope, calls, sides.length > 1).map((counted) => `${JSON.stringify(row)}, but ${counted}`),
  );
}

async function startCli(t: ExecutionContext, args: readonly string[], ready: RegExp): Promise<RunningCli> {
  const cli = new RunningCli(dirname(cluster.file), [...args, '--cluster', cluster.file]);
  t.teardown(async () => {
    cli.child.kill('SIGTERM');
    await cli.finished;
  });
  await cli.waitForOutput(ready);
  return cli;
}

/** Starts a new console and `top`, so that their figures cover only this test. */
async function observe(t: ExecutionContext, name: string) {
  const [server, top] = await Promise.all([
    startCli(t, ['console', '--port', '0'], /Ctrl-C/),
    startCli(t, ['top', '--json'], /\n/),
  ]);
  const { page, problems, close } = await openPage(browser, /http\S+/.exec(server.out)![0]);
  t.teardown(close);
  /** A stall of the machine spoils some readings, but a wrong figure spoils all of them. */
  const expectAgreement = async ({ calls }: MeasuringApplication, ...sides: string[]): Promise<void> => {
    const deadlineMs = Date.now() + 2 * WAIT_MS;
    for (let agreeing = 0; agreeing < AGREEING_READINGS;) {
      await sleep(1_000);
      const found = [await readPage(page), readTop(top)].flatMap((reading) => mismatches(reading, sides, calls));
      agreeing = found.length === 0 ? agreeing + 1 : 0;
      if (Date.now() > deadlineMs) t.deepEqual(found, []);
    }
    await shoot(page, `agreement-${name}-${sides.length}`);
    t.deepEqual(problems, []);
  };
  return { page, expectAgreement };
}

function run(t: ExecutionContext, prefix: string, workloads: ConstructorParameters<typeof MeasuringApplication>[2]) {
  const addressOf = (node: string): string => cluster.nodes.find(({ id }) => id === node)!.address;
  const application = new MeasuringApplication(prefix, addressOf, workloads);
  t.teardown(() => application.stop());
  return application;
}

withBrowser('the figures and the key list agree with the application in a healthy cluster', async (t) => {
  const { page, expectAgreement } = await observe(t, 'healthy');
  await page.locator('#key-page', { hasText: '0 keys' }).waitFor();
  const application = run(t, 'healthy', [
    { node: 'n1', level: 'ONE', call: 'put', perSecond: 5 },
    { node: 'n2', level: 'ONE', call: 'get', perSecond: 30 },
    { node: 'n3', level: 'QUORUM', call: 'increment', perSecond: 20 },
    { node: 'n1', level: 'QUORUM', call: 'get', perSecond: 10 },
    { node: 'n2', level: 'QUORUM', call: 'scan', perSecond: 4 },
  ]);
  await expectAgreement(application, 'n1 n2 n3');
  await page.locator('#key-page', { hasText: '9 keys' }).waitFor();
  const db = await cluster.connect({ timeoutMs: 30_000 });
  t.true((await db.get('healthy/QUORUM/0', { level: 'ONE' })).receipt.serverMs > 0);
});

withBrowser('the stale share agrees with an application that mostly reads far from its writer', async (t) => {
  t.teardown(() => cluster.heal());
  for (const node of ['n1', 'n2']) await cluster.latency(node, 'n3', 200);
  const application = run(t, 'zones', [
    { node: 'n1', level: 'ONE', call: 'put', perSecond: 4 },
    { node: 'n1', level: 'ONE', call: 'get', perSecond: 10 },
    { node: 'n3', level: 'ONE', call: 'get', perSecond: 90 },
  ]);
  const { expectAgreement } = await observe(t, 'zones');
  await expectAgreement(application, 'n1 n2 n3');
  t.true(application.calls.some(({ outcome }) => outcome === 'stale'));
});

withBrowser('each side of a partition agrees with its own clients, and a retried call fails once', async (t) => {
  const { page, expectAgreement } = await observe(t, 'partition');
  const application = run(t, 'partition', [
    { node: 'n1', level: 'QUORUM', call: 'get', perSecond: 5 },
    { node: 'n1', level: 'ONE', call: 'get', perSecond: 5 },
    { node: 'n2', level: 'QUORUM', call: 'put', perSecond: 10 },
    { node: 'n3', level: 'QUORUM', call: 'get', perSecond: 20 },
  ]);
  await cluster.partition('n1 | n2 n3');
  await expectAgreement(application, 'n2 n3', 'n1');
  await page.locator('#trade-off', { hasText: 'QUORUM: 100 % on side us ap, 0 % on side eu' }).waitFor();
  t.notRegex(await page.locator('#levels-table').innerText(), /est\./);
});
