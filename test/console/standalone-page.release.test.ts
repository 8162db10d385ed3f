/** Tests the page of `fulcrum console` in Chromium, against a real cluster with zones. */
import { dirname } from 'node:path';
import test from 'ava';
import type { Browser, Page } from 'playwright-core';
import { writeChaosFile } from '../../chaos/chaos-file.js';
import { startChaosCluster, type ChaosCluster } from '../../chaos/index.js';
import { readClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { AdminPool } from '../../src/adapters/grpc/admin/admin-pool.js';
import { systemClock } from '../../src/adapters/system/system-clock.js';
import { keyStoreOf } from '../../src/bin/console/key-store.js';
import { startConsoleServer } from '../../src/console/console-server.js';
import type { Console } from '../../src/console/console.js';
import { UploadBudget } from '../../src/core/limits/upload-budget.js';
import { connect, FulcrumError, type Client } from '../../src/index.js';
import { untilAnswered } from '../integration/calls/client-helpers.js';
import { RunningCli } from '../integration/cli/run-cli.js';
import { ObservedCluster, type Action } from '../sim/console/observed-cluster.js';
import { until } from '../until.js';
import { hasBrowser, launchBrowser } from './browser.js';
import { MINUTES_5, openPage, reload, shoot, WAIT_MS, withBrowser, type OpenPage } from './open-page.js';

const MARKUP = '<img src=x><b id="injected">bold</b>';

let cluster: ChaosCluster;
let browser: Browser;
/** A client of n2, which stays on the majority side. */
let db: Client;
/** The console that has the cluster file, and its page. */
let url: string;
let shared: OpenPage;
const consoles: RunningCli[] = [];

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
  [browser, url] = await Promise.all([launchBrowser(), startCli(['--cluster', cluster.file])]);
  shared = await openPage(browser, url);
});

test.afterEach.always(() => void shared.problems.splice(0));

test.after.always(async () => {
  if (!hasBrowser) return;
  for (const { child } of consoles) child.kill('SIGTERM');
  await Promise.allSettled([...consoles.map(({ finished }) => finished), cluster.stop(), db.close(), browser.close()]);
});

async function startCli(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  const cli = new RunningCli(dirname(cluster.file), ['console', '--port', '0', ...args], undefined, env);
  consoles.push(cli);
  await cli.waitForOutput(/Ctrl-C/);
  return /http\S+/.exec(cli.out)![0];
}

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const shows = (page: Page, selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).waitFor();
const store = (key: string, value: unknown) =>
  untilAnswered(() => db.put(key, value, { level: 'ALL', ttlMs: 3_600_000 }));

withBrowser('the page shows application traffic, and unknown staleness during a partition', async (t) => {
  const { page, problems } = shared;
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
  await shows(page, '#key-page', '0 keys');
  await Promise.all([store('stock', 1), store('price', 2)]);
  // The list reloads by itself.
  await shows(page, '#key-page', '2 keys');
  const { receipt } = await untilAnswered(() => db.get('stock', { level: 'ONE' }));
  t.true(receipt.serverMs > 0, 'a read from memory is timed');
  t.deepEqual(problems, []);
});

for (const [name, screen] of [
  ['desktop', {}],
  ['phone', { width: 390, height: 844, dark: true }],
] as const) {
  withBrowser(`the replica view shows an isolated zone fall behind and catch up: ${name}`, async (t) => {
    await store(MARKUP, MARKUP);
    await store(`long/${'k'.repeat(300)}`, 'v'.repeat(5_000));
    await reload(shared, screen);
    const { page, problems } = shared;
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
    await reload(shared);
    const { page } = shared;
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
  await reload(shared);
  const { page, problems } = shared;
  await page.locator('[data-zone=ap]').press('Enter');
  await press(page, 'Pause');
  await shows(page, '#health', 'ap paused');
  await press(page, 'Resume');
  await page.locator('[data-link=eu-us]').press('Enter');
  await shows(page, '#health', 'eu—us cut');
  await press(page, 'Heal everything');
  await page.locator('#health.good').waitFor();
  t.deepEqual(problems, []);
  await shared.close();
});

withBrowser(
  'without the cluster file, the page has no fault controls, and a policy change needs confirmation',
  async (t) => {
    const { page, problems, close } = await openPage(browser, await startCli(['--nodes', cluster.nodes[0]!.address]));
    t.teardown(close);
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

/** Returns the console of a simulated, partitioned cluster. Its clock has stopped, so its figures never change. */
async function stoppedConsole(): Promise<Console> {
  const cluster = new ObservedCluster(['n1', 'n2', 'n3'], 'PC/EC');
  const load: Action[] = [
    [10, 'n2', 'put', 'key', 'ONE'],
    ...[11, 12, 100, 200].map((atMs): Action => [atMs, 'n3', 'get', 'key', 'ONE']),
    [20, 'n1', 'put', 'other', 'QUORUM'],
    [30, 'n2', 'increment', 'counter', 'QUORUM'],
    [300, 'n3', 'get', 'counter', 'QUORUM'],
  ];
  return cluster.run(async (console) => {
    cluster.partition(['n2', 'n3'], ['n1']);
    for (let second = 0; second < 5; second += 1) await cluster.play(load);
    return console;
  });
}

withBrowser('the table shows exactly the figures that the server sends', async (t) => {
  const console = await stoppedConsole();
  // Without the token, the page requests no keys.
  const server = await startConsoleServer({
    console,
    keys: keyStoreOf(new AdminPool({}), [], {}),
    nodes: [],
    uploads: new UploadBudget(systemClock),
    token: 'unused',
    port: 0,
  });
  const { page, close } = await openPage(browser, `http://127.0.0.1:${server.port}/`);
  t.teardown(() => close().then(() => server.close()));
  const { headline, scope, sides } = console.view().traffic.figures;
  t.is(sides.length, 2);
  t.deepEqual(
    await page
      .locator('#levels-note, #trade-off')
      .allTextContents()
      .then((texts) => texts.sort()),
    [headline, scope].sort(),
  );
  for (const { nodes, levels } of sides)
    for (const { level, rate, ...cells } of levels) {
      const row = page.locator(`[data-side="${nodes.join(' ')}"] [data-level=${level}]`);
      t.is(await row.locator('.rate').textContent(), rate);
      for (const [column, { text, remark }] of Object.entries(cells))
        t.deepEqual(await row.locator(`[data-column=${column}]`).locator('b, .remark').allTextContents(), [
          text,
          remark,
        ]);
    }
});

withBrowser('an open page accepts the URL of a restarted console, which differs only in its token', async (t) => {
  await store('restart/1', 1);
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
  page.setDefaultTimeout(WAIT_MS);
  await page.goto(await startCli([], { FULCRUM_URL: `fulcrum://${token}@${cluster.nodes[1]!.address}` }));
  await press(page, 'shop/1');
  await shows(page, '#replica-summary', 'All 3 replicas agree');
  await shows(page, '#where', 'monitoring needs the admin permission');
  t.is(await page.locator('.card:visible').count(), 1);
  await shoot(page, 'keys-only');
});
