/**
 * Tests the console in Chromium against a real cluster. The tests share one page, and each leaves the cluster healthy.
 */
import test from 'ava';
import type { Browser, Page } from 'playwright-core';
import { loseDisk } from '../../chaos/index.js';
import { waitUntil } from '../../cluster/processes/wait.js';
import { readClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';
import { AdminClient } from '../../src/adapters/grpc/admin/admin-client.js';
import { ServerValueCodec } from '../../src/adapters/wire/server-value-codec.js';
import { untilAnswered } from '../integration/calls/client-helpers.js';
import { hasBrowser, launchBrowser } from './browser.js';
import { startChaosConsole, type ChaosConsole } from './chaos-console.js';
import { consoleClient } from './console-client.js';
import { MINUTES_5, openPage, reload, shoot, WAIT_MS, withBrowser, type OpenPage } from './open-page.js';

let running: ChaosConsole;
let browser: Browser;
let shared: OpenPage;

test.before(async (t) => {
  t.timeout(MINUTES_5);
  if (!hasBrowser) return;
  [running, browser] = await Promise.all([startChaosConsole(), launchBrowser()]);
  const settings = { running: true, ratePerSecond: 18, readShare: 0.6, level: 'EACH' } as const;
  await consoleClient(running.url).control({ do: 'load', settings });
  shared = await openPage(browser, running.url);
});

test.afterEach.always(() => void shared.problems.splice(0));

test.after.always(async () => {
  if (!hasBrowser) return;
  await Promise.allSettled([browser.close(), running.stop()]);
});

async function heal(page: Page): Promise<void> {
  if (await page.locator('#heal').isVisible()) await page.locator('#heal').click();
  await page.locator('#health.good').waitFor();
}

/** Polls an expression from the test process, because the page's content security policy forbids eval. */
async function holds(page: Page, expression: string): Promise<void> {
  const isSo = await waitUntil(async () => page.evaluate<boolean>(expression), WAIT_MS);
  if (!isSo) throw new Error(`Timed out waiting for: ${expression}`);
}

withBrowser('the page loads without errors or external requests, and removes the token from the URL', async (t) => {
  const { page, problems } = shared;
  t.is(await page.title(), 'Fulcrum console');
  t.notRegex(page.url(), /token/);
  await page.locator('#health.good').waitFor();
  t.is(await page.locator('.link').count(), 3);
  await page.locator('[data-level=QUORUM] [data-column=readLatency] b', { hasText: /\d/ }).waitFor();
  await page.locator('#canary .valid').waitFor();
  await page
    .locator('[data-level=ALL] [data-column=stale]', { hasText: /of \d+ reads/ })
    .first()
    .waitFor();
  await page.locator('[data-level=QUORUM] .meter:last-child b', { hasText: '100 %' }).waitFor();
  await shoot(page, 'healthy-light');
  t.deepEqual(problems, []);
});

withBrowser('demo keys are listed only by their prefix, and below the conflict ledger', async (t) => {
  const { page } = shared;
  const list = async (prefix: string): Promise<void> => {
    await page.locator('#key-prefix').fill(prefix);
    await page.getByRole('button', { name: 'List', exact: true }).click();
  };
  await list('console/');
  await page.locator('#key-rows tr', { hasText: 'console/' }).first().waitFor();
  const [ledger, keys] = await Promise.all(['#ledger', '#keys'].map((id) => page.locator(id).boundingBox()));
  t.true(ledger!.y < keys!.y);
  await list('');
  await page.locator('#key-page.hint', { hasText: 'Page 1: 0 keys' }).waitFor();
  await page.evaluate('scrollTo(0, 0)');
});

withBrowser('the charts update continuously', async (t) => {
  const { page } = shared;
  const drawn = 'document.querySelector("#chart-latency canvas").toDataURL()';
  const before = await page.evaluate<string>(drawn);
  await holds(page, `${drawn} !== ${JSON.stringify(before)}`);
  const next = await page.evaluate<string>(drawn);
  await holds(page, `${drawn} !== ${JSON.stringify(next)}`);
  t.pass();
});

withBrowser('clicking a link cuts it, and a second click restores it', async (t) => {
  const { page, problems } = shared;
  await heal(page);
  await page.locator('[data-link=n1-n2] .touch').dispatchEvent('click');
  await page.locator('[data-link=n1-n2].cut').waitFor({ state: 'attached' });
  await page.locator('.fault:not(.over)').waitFor({ state: 'attached' });
  await page.locator('#health', { hasText: 'cut' }).waitFor();
  await shoot(page, 'link-cut');
  await page.locator('[data-link=n1-n2] .touch').dispatchEvent('click');
  await page.locator('[data-link=n1-n2]:not(.cut)').waitFor({ state: 'attached' });
  await page.locator('#health.good').waitFor();
  t.deepEqual(problems, []);
});

withBrowser(
  'dragging a node out of the diagram isolates it, and under a consistency-first policy its requests fail until it is reconnected',
  async (t) => {
    const { page, problems } = shared;
    const box = (await page.locator('[data-node=n1] .body').boundingBox())!;
    const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
    await page.mouse.move(x, y);
    await page.mouse.down();
    await page.mouse.move(x, y - 30, { steps: 4 });
    await page.mouse.move(x, y - 60, { steps: 4 });
    await page.mouse.up();
    await page.locator('#health', { hasText: 'Partition: n1 | n2 n3' }).waitFor();
    t.is(await page.locator('.link.cut').count(), 2);
    await page.locator('.recent .error', { hasText: 'UNAVAILABLE' }).first().waitFor();
    await page.locator('[data-node=n1].not-ready').waitFor();
    await page.locator('#trade-off', { hasText: /QUORUM: [1-9][\d.]* % on side n2 n3, 0 % on side n1/ }).waitFor();
    await shoot(page, 'partition-pc');
    await heal(page);
    t.is(await page.locator('.link.cut').count(), 0);
    t.deepEqual(problems, []);
  },
);

withBrowser('the policy selector changes the cluster policy and changes it back', async (t) => {
  const { page, problems } = shared;
  for (const policy of ['PA/EL', 'PC/EC']) {
    await page.locator(`[data-policy="${policy}"]`).click();
    await page.locator(`[data-policy="${policy}"][aria-checked=true]`).waitFor();
    await holds(page, 'document.querySelector("#policy-note").textContent === ""');
  }
  t.deepEqual(problems, []);
});

withBrowser('choosing PA during a partition switches both sides, and neither counts as linearizable', async (t) => {
  const { page, problems } = shared;
  const { cluster } = running;
  const cell = (side: string, column: string, hasText: RegExp) =>
    page.locator(`[data-side="${side}"] [data-level=QUORUM] [data-column=${column}]`, { hasText }).waitFor();
  await cluster.partition('n1 | n2 n3');
  await cell('n1', 'success', /failed: unavailable/);

  const [n1] = (await readClusterFile(cluster.file))!.topology.nodes;
  const oneSide = new AdminClient(n1!.address, new ServerValueCodec());
  t.teardown(() => oneSide.close());
  await oneSide.changePolicy('PA/EC', WAIT_MS);
  await page.locator('#health', { hasText: 'disagree on the policy' }).waitFor();
  t.deepEqual(await page.locator('.choice.partial b').allInnerTexts(), ['on n2, n3', 'on n1']);
  t.is(await page.locator('.choice[aria-checked=true]').count(), 0);
  await shoot(page, 'policy-disagreement');

  await page.locator('[data-policy="PA/EC"]').click();
  await page.locator('[data-policy="PA/EC"][aria-checked=true]').waitFor();
  await cell('n1', 'linearizable', /100 % degraded/);
  await cell('n2 n3', 'linearizable', /linearizable0 % 100 % may diverge/);
  await shoot(page, 'partition-pa');

  await heal(page);
  await page.locator('[data-side="n1 n2 n3"]').waitFor();
  t.notRegex(await page.locator('#levels-why, #levels-table').allInnerTexts().then(String), /at ONE/);
  await shoot(page, 'partition-pa-healed');
  await cluster.changePolicy('PC/EC');
  t.deepEqual(problems, []);
});

withBrowser('commits have their own row', async (t) => {
  const { page, problems } = shared;
  const db = await running.cluster.connect();
  t.teardown(() => db.close());
  await page.getByRole('button', { name: 'All traffic' }).click();
  const row = page.locator('[data-level=commits] [data-column=writeLatency] b', { hasText: /^[\d.]+ m?s$/ });
  const isShown = await waitUntil(async () => {
    await untilAnswered(() => db.atomic().put('commits/a', 1).put('commits/b', 1).commit());
    return row.isVisible();
  }, WAIT_MS);
  t.true(isShown);
  await shoot(page, 'commits');
  await page.getByRole('button', { name: 'Demo load' }).click();
  t.deepEqual(problems, []);
});

withBrowser('a node can be paused and resumed with the keyboard', async (t) => {
  const { page } = shared;
  await page.locator('[data-node=n3]').focus();
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Pause' }).focus();
  await page.keyboard.press('Enter');
  await page.locator('[data-node=n3].paused').waitFor();
  await page.getByRole('button', { name: 'Resume' }).press('Enter');
  await page.locator('[data-node=n3].up').waitFor();
  await page.locator('#health.good').waitFor();
  t.pass();
});

withBrowser('a stuttering node is named as slow, with what to check, until it is resumed', async (t) => {
  const { page } = shared;
  await page.locator('[data-node=n2]').click();
  await page.getByRole('button', { name: 'Stutter' }).click();
  await page.locator('#health', { hasText: /n2: runs for 20 of every 200 ms.*n2 is slow/ }).waitFor();
  await page.locator('[data-node=n2].slow', { hasText: 'slow' }).waitFor();
  await page.locator('#slow-node', { hasText: /^n2 is slow .+ Check / }).waitFor();
  await shoot(page, 'slow-node');
  await page.getByRole('button', { name: 'Resume' }).click();
  await page.locator('#health.good').waitFor();
  t.is(running.cluster.processes.stutterOf?.('n2'), undefined);
});

withBrowser('a node that lost its disk is shown in the "learning" (recovering) state, with the reason', async (t) => {
  await reload(shared);
  const { page } = shared;
  const { cluster } = running;
  const lost = loseDisk(cluster, 'n3');
  await Promise.all([cluster.kill('n2'), lost.inject()]);
  await lost.heal();
  await page.locator('[data-node=n3].learning').click();
  await page.locator('#picked', { hasText: 'too few voters are available to recover from' }).waitFor();
  t.regex(await page.locator('#health').innerText(), /n3 is learning/);
  await shoot(page, 'learning');
  await cluster.heal();
  await page.locator('#health.good').waitFor();
});

withBrowser('the load generator form stops and starts traffic and sets its consistency level', async (t) => {
  const { page } = shared;
  await page.locator('#load-level').selectOption('ONE');
  await holds(page, `fetch('/api/state').then((answer) => answer.json()).then(({ load }) => load.level === 'ONE')`);
  await page.locator('#load-level').selectOption('EACH');
  await page.locator('#load-running').uncheck();
  await page.locator('#levels-note', { hasText: 'no traffic' }).waitFor();
  await page.locator('#load-running').check();
  await page.locator('#levels-note', { hasText: 'demo clients' }).waitFor();
  t.pass();
});

withBrowser('a page without the token is read-only and explains why', async (t) => {
  const { page, close } = await openPage(browser, running.url.replace(/#.*/, ''));
  t.teardown(close);
  // A message is hidden after a few seconds, but keeps its text.
  await page.locator('#toast', { hasText: 'with its token' }).waitFor({ state: 'attached' });
  await page.locator('[data-link=n1-n2] .touch').dispatchEvent('click');
  await page.locator('#toast', { hasText: 'The token is missing' }).waitFor({ state: 'attached' });
  t.true(await page.locator('#keys-locked').isVisible());
  t.is(await page.locator('.link.cut').count(), 0);
  t.deepEqual(await running.cluster.toxics(), []);
});

withBrowser('controls have accessible names and are reachable with the Tab key', async (t) => {
  await reload(shared);
  const { page } = shared;
  const nameless = await page.evaluate<string[]>(`[...document.querySelectorAll('button, [role=button], input, select')]
    .filter((one) => one.checkVisibility())
    .filter((one) => !(one.getAttribute('aria-label') || one.textContent.trim() || one.labels?.length))
    .map((one) => one.outerHTML)`);
  t.deepEqual(nameless, []);
  const reached = new Set<string>();
  const wanted = ['tour-open', 'theme', 'n1', 'n1-n2', 'PC/EC', 'load-rate'];
  for (let i = 0; i < 40 && !wanted.every((id) => reached.has(id)); i += 1) {
    await page.keyboard.press('Tab');
    reached.add(
      await page.evaluate(
        `(({ id, dataset }) => id || dataset.node || dataset.link || dataset.policy || '')(document.activeElement)`,
      ),
    );
  }
  for (const id of wanted) t.true(reached.has(id), id);
});

for (const [name, width, height, dark] of [
  ['desktop-dark', 1440, 900, true],
  ['projector', 1280, 720, false],
  ['tablet', 768, 1024, false],
  ['phone-dark', 390, 844, true],
] as const) {
  withBrowser(`the layout has no horizontal overflow or clipped text: ${name}`, async (t) => {
    await reload(shared, { width, height, dark });
    const { page, problems } = shared;
    await page.locator('#canary .verdict').waitFor();
    await page
      .locator('[data-level=ALL] [data-column=stale]', { hasText: /of \d+ reads/ })
      .first()
      .waitFor();
    t.true((await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth')) <= 0);
    const cutShort = await page.evaluate<
      string[]
    >(`[...document.querySelectorAll('.levels b, .levels small, h2, button')]
      .filter((one) => one.checkVisibility())
      .filter((one) => {
        const { left, right } = one.getBoundingClientRect();
        const card = one.closest('.card, .bar').getBoundingClientRect();
        return left < card.left || right > card.right + 0.5;
      })
      .map((one) => one.textContent)`);
    t.deepEqual(cutShort, []);
    await shoot(page, name);
    t.deepEqual(problems, []);
  });
}

withBrowser('the page shows and heals faults injected outside the console', async (t) => {
  await reload(shared);
  const { page } = shared;
  await running.cluster.partition('n2 | n1 n3');
  await running.cluster.latency('n1', 'n3', 30);
  await page.locator('#health', { hasText: 'Partition: n1 n3 | n2' }).waitFor();
  await page.locator('[data-link=n1-n3].hurt', { hasText: '+30 ms' }).waitFor();
  await heal(page);
  t.deepEqual(await running.cluster.toxics(), []);
  await page.locator('[data-node=n2]').click();
  await page.getByRole('button', { name: 'Isolate' }).click();
  await page.locator('#health', { hasText: 'Partition' }).waitFor();
  await running.cluster.heal();
  await page.locator('#health.good').waitFor();
});
