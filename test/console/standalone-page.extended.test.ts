/** Tests the page of `fulcrum console` in Chromium, against a real cluster with zones. */
import { dirname } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { Browser, Page } from 'playwright-core';
import { writeChaosFile } from '../../chaos/chaos-file.js';
import { startChaosCluster, type ChaosCluster } from '../../chaos/index.js';
import { readClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { connect, FulcrumError, type Client } from '../../src/index.js';
import { untilAnswered } from '../integration/calls/client-helpers.js';
import { RunningCli } from '../integration/cli/run-cli.js';
import { until } from '../until.js';
import { hasBrowser, launchBrowser } from './browser.js';
import { MINUTES_5, openPage, shoot, withBrowser, type Screen } from './open-page.js';

const MARKUP = '<img src=x><b id="injected">bold</b>';

let cluster: ChaosCluster;
let browser: Browser;
/** A client of n2, which stays on the majority side. */
let db: Client;

test.before(async (t) => {
  t.timeout(MINUTES_5);
  if (!hasBrowser) return;
  cluster = await startChaosCluster({ zones: ['eu', 'us', 'ap'], counterfactuals: 1, toxiproxy: 'embedded' });
  // Record the proxies as `fulcrum up --chaos` does, so that the console can find them.
  await writeChaosFile((await readClusterFile(cluster.file))!, {
    kind: 'embedded',
    url: cluster.network.url,
    process: undefined,
  });
  db = await connect({ nodes: [cluster.nodes[1]!.address], discover: false, timeoutMs: 30_000 });
  browser = await launchBrowser();
});

test.after.always(async () => {
  if (hasBrowser) await Promise.allSettled([cluster.stop(), db.close(), browser.close()]);
});

async function startCli(t: ExecutionContext, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  const cli = new RunningCli(dirname(cluster.file), ['console', '--port', '0', ...args], undefined, env);
  t.teardown(async () => {
    cli.child.kill('SIGTERM');
    await cli.finished;
  });
  await cli.waitForOutput(/Ctrl-C/);
  return /http\S+/.exec(cli.out)![0];
}

async function open(t: ExecutionContext, screen: Screen = {}, args = ['--cluster', cluster.file]) {
  const opened = await openPage(browser, await startCli(t, args), screen);
  t.teardown(opened.close);
  return opened;
}

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const shows = (page: Page, selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).waitFor();
const store = (key: string, value: unknown) =>
  untilAnswered(() => db.put(key, value, { level: 'ALL', ttlMs: 3_600_000 }));

withBrowser('the page shows application traffic, and unknown staleness during a partition', async (t) => {
  const { page, problems } = await open(t);
  const readUntil = (selector: string, hasText: string | RegExp) =>
    until(async () => {
      await untilAnswered(() => db.get('stock', { level: 'QUORUM' }));
      return page.locator(selector, { hasText }).isVisible();
    });
  await readUntil('#trade-off', /est\. below [\d.]+ % are stale \(0 of \d+ sampled\)/);
  await readUntil('[data-level=QUORUM] .meter:last-child b', '100 %');
  await shoot(page, 'standalone-traffic');
  await cluster.partition('n1 | n2 n3');
  await readUntil('#trade-off', 'partitioned');
  await readUntil('[data-level=QUORUM]', /unknown a replica did not reply/);
  await shoot(page, 'standalone-partition');
  await cluster.heal();
  t.deepEqual((await untilAnswered(() => db.page())).items, [], 'the console wrote nothing');
  t.deepEqual(problems, []);
});

for (const [name, screen] of [
  ['desktop', {}],
  ['phone', { width: 390, height: 844, dark: true }],
] as const) {
  withBrowser(`the replica view shows an isolated zone fall behind and catch up: ${name}`, async (t) => {
    await store(MARKUP, MARKUP);
    await store(`long/${'k'.repeat(300)}`, 'v'.repeat(5_000));
    const { page, problems } = await open(t, screen);
    await press(page, MARKUP);
    await shows(page, '#replica-summary', 'All 3 replicas agree');
    await page.locator('[data-zone=eu] text').click();
    await press(page, 'Isolate');
    await shows(page, '#health', 'Partition: eu | us ap');
    await untilAnswered(() => db.put(MARKUP, { stock: 9 }));
    await shows(page, '[data-replica=n1].behind', MARKUP);
    await shows(page, '[data-replica=n2].newest', '{"stock":9}');
    t.is(await page.locator('#injected, img').count(), 0);
    t.true((await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth')) <= 0);
    await shoot(page, `replicas-${name}`);
    await press(page, 'Reconnect');
    await shows(page, '[data-replica=n1].newest', '{"stock":9}');
    await cluster.heal();
    t.deepEqual(problems, []);
  });
}

withBrowser(
  'the key browser pages, creates, edits and deletes, and does not overwrite a concurrent change',
  async (t) => {
    await Promise.all(Array.from({ length: 22 }, (_, i) => store(`user/${10 + i}`, { n: i })));
    const { page } = await open(t);
    await page.locator('#key-prefix').fill('user/');
    await press(page, 'List');
    await shows(page, '#key-rows tr:first-child', /user\/10.*\d+ min/);
    await press(page, 'Next');
    await press(page, 'user/31');
    await page.locator('#key-value').fill('{"n": "mine"}');
    await store('user/31', { n: 'theirs' });
    await press(page, 'Save');
    await shows(page, '#key-status', 'has changed since it was loaded');
    await press(page, 'Reload');
    await until(async () => (await page.locator('#key-value').inputValue()).includes('theirs'));
    await page.locator('#key-value').fill('{"n": "mine"}');
    await press(page, 'Save');
    await shows(page, '#key-status', 'Saved');
    t.deepEqual((await db.get('user/31')).value, { n: 'mine' });
    await press(page, 'Delete');
    await shoot(page, 'key-delete');
    await press(page, 'Delete key');
    await shows(page, '#key-status', 'Deleted');
    t.false((await db.get('user/31')).found);
    await press(page, 'Close key');
    await page.locator('#key-prefix').fill('user/31');
    await press(page, 'Open');
    await shows(page, '[data-replica=n2]', 'deleted');
    await press(page, 'New key');
    await page.locator('#key-name').fill('user/99');
    await page.locator('#key-value').fill('12');
    await press(page, 'Save');
    await shows(page, '#key-status', 'Saved');
    t.is((await db.get('user/99')).value, '12');
  },
);

withBrowser('a zone can be paused, and the link between two zones cut', async (t) => {
  const { page, problems } = await open(t);
  await page.locator('[data-zone=ap]').press('Enter');
  await press(page, 'Pause');
  await shows(page, '#health', 'ap paused');
  await press(page, 'Resume');
  await page.locator('[data-link=eu-us]').press('Enter');
  await shows(page, '#health', 'eu—us cut');
  await press(page, 'Heal everything');
  await page.locator('#health.good').waitFor();
  t.deepEqual(problems, []);
});

withBrowser(
  'without the cluster file, the page has no fault controls, and a policy change needs confirmation',
  async (t) => {
    const { page, problems } = await open(t, {}, ['--nodes', cluster.nodes[0]!.address]);
    await page.locator('[data-node=n1]').click();
    await shows(page, '#picked', '127.0.0.1');
    t.is(await page.locator('[data-zone]').count(), 3);
    t.is(await page.getByRole('button', { name: /Kill|Pause|Isolate|Delay|Cut link|Heal|tour/ }).count(), 0);
    await page.locator('[data-policy="PC/EL"]').click();
    await press(page, 'Change policy');
    await page.locator('[data-policy="PC/EL"][aria-checked=true]').waitFor();
    t.deepEqual(problems, []);
  },
);

withBrowser('an open page accepts the URL of a restarted console, which differs only in its token', async (t) => {
  await store('restart/1', 1);
  const url = await startCli(t, ['--cluster', cluster.file]);
  const { page, close } = await openPage(browser, url.replace(/#.*/, '#token=outdated'));
  t.teardown(close);
  const loaded = page.waitForEvent('load');
  await page.evaluate((next) => void Reflect.set(globalThis, 'location', next), url);
  await loaded;
  await page.locator('#key-prefix').fill('restart/');
  await press(page, 'List');
  await shows(page, '#key-rows', 'restart/1');
  t.notRegex(page.url(), /token/);
});

withBrowser('a user who is not an administrator gets only the key browser', async (t) => {
  await store('shop/1', 'book');
  const token = await (await cluster.admin()).addUser('ada', { read: ['shop/'] });
  await until(() =>
    db.get('shop/1').then(
      () => false,
      (error: unknown) => error instanceof FulcrumError && error.code === 'UNAUTHENTICATED',
    ),
  );
  const page = await browser.newPage();
  await page.goto(await startCli(t, [], { FULCRUM_URL: `fulcrum://${token}@${cluster.nodes[1]!.address}` }));
  await press(page, 'shop/1');
  await shows(page, '#replica-summary', 'All 3 replicas agree');
  await shows(page, '#where', 'monitoring needs the admin permission');
  t.is(await page.locator('.card:visible').count(), 1);
  await shoot(page, 'keys-only');
});
