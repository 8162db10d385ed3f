/** Tests the console's guided tour in Chromium against a real cluster. */
import test from 'ava';
import type { Browser, Page } from 'playwright-core';
import { hasBrowser, launchBrowser } from './browser.js';
import { startChaosConsole, type ChaosConsole } from './chaos-console.js';
import { MINUTES_5, openPage, reload, shoot, withBrowser, type OpenPage } from './open-page.js';

let running: ChaosConsole;
let browser: Browser;
let shared: OpenPage;

test.before(async (t) => {
  t.timeout(MINUTES_5);
  if (!hasBrowser) return;
  [running, browser] = await Promise.all([startChaosConsole(), launchBrowser()]);
  shared = await openPage(browser, running.url);
});

test.after.always(async () => {
  if (hasBrowser) await Promise.allSettled([browser.close(), running.stop()]);
});

/** Runs the step on the screen. Throws the problem that the page shows if the step fails. */
async function runStep(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Run step' }).click();
  const problem = page.locator('.tour .facts p.weak');
  await page.locator('.tour .facts li').or(problem).first().waitFor();
  const [text] = await problem.allTextContents();
  if (text !== undefined) throw new Error(`${await page.locator('.tour h2').textContent()}: ${text}`);
}

withBrowser('closing the browser during the tour restores the cluster', async (t) => {
  const { page, close } = await openPage(browser, running.url);
  await page.locator('#tour-open').click();
  await page.getByRole('button', { name: '4. The same cut under PA' }).click();
  await runStep(page);
  t.is((await running.cluster.toxics()).length, 4);
  await shared.page.locator('#health', { hasText: 'Partition' }).waitFor();
  await close();
  await shared.page.locator('#health.good').waitFor();
  await shared.page.locator('[data-policy="PC/EC"][aria-checked=true]').waitFor();
  t.deepEqual(await running.cluster.toxics(), []);
});

withBrowser('the guided tour runs all six steps on a real cluster', async (t) => {
  // The page has followed the previous tour to its fourth step.
  await reload(shared);
  const { page, problems } = shared;
  await page.locator('#tour-open').click();
  for (let step = 1; step <= 6; step += 1) {
    await runStep(page);
    await page.locator('.tour .button.strong', { hasText: step < 6 ? 'Next' : 'Done' }).waitFor();
    await shoot(page, `tour-${step}`);
    if (step < 6) await page.locator('.tour .button.strong').click();
  }
  t.regex((await page.locator('.tour .facts').textContent()) ?? '', /lost to.*Back to PC\/EC/);
  await page.locator('#ledger strong', { hasText: 'console/' }).first().waitFor();
  await page.locator('[data-policy="PC/EC"][aria-checked=true]').waitFor();
  t.deepEqual(problems, []);
});
