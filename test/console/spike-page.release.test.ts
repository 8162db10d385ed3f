/** Tests the console's spike in Chromium against a real cluster. */
import { launchBrowser } from './browser.js';
import { startChaosConsole } from './chaos-console.js';
import { openPage, shoot, withBrowser } from './open-page.js';

withBrowser('a spike is charted while it runs, and ends by itself', async (t) => {
  const [running, browser] = await Promise.all([startChaosConsole(), launchBrowser()]);
  t.teardown(() => Promise.all([browser.close(), running.stop()]).then(() => undefined));
  const { page, problems } = await openPage(browser, running.url);
  await page.locator('#spike-start').click();
  await page.locator('#spike-start:disabled').waitFor();
  await page.locator('#spike-status', { hasText: /So far: [1-9]/ }).waitFor();
  await page.locator('#spike-start:enabled').waitFor();
  t.regex((await page.locator('#spike-status').textContent())!, /^Capacity: [\d,]+ puts\/s\. In all: [\d,]+ offered/);
  t.is(await page.locator('#spike-chart polyline').count(), 4);
  await shoot(page, 'spike');
  t.deepEqual(problems, []);
});
