/**
 * `npm run screenshot`: regenerates docs/experiments/console.png, showing the cluster of `npm start` with n1 isolated.
 * The picture contains latencies, so take it on an idle machine.
 */
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { launchBrowser } from './browser.js';
import { startChaosConsole } from './chaos-console.js';

const TARGET = fileURLToPath(new URL('../../../docs/experiments/console.png', import.meta.url));
/** Ends below the table of levels, which has rows for both sides of the partition. */
const VIEWPORT = { width: 1400, height: 772 };
/** The first phase warms the nodes up, and the second outlasts their sampling window. */
const HEALTHY_MS = 30_000;
const ISOLATED_MS = 40_000;

// The settings of `npm start`, on free ports and in a temporary folder.
const running = await startChaosConsole({ counterfactuals: 0.2 });
const browser = await launchBrowser();
try {
  const page = await browser.newPage({ viewport: VIEWPORT, colorScheme: 'light' });
  await page.goto(running.url);
  await page.waitForTimeout(HEALTHY_MS);
  await page.locator('[data-node=n1]').click();
  await page.getByRole('button', { name: 'Isolate' }).click();
  await page.waitForTimeout(ISOLATED_MS);
  await mkdir(dirname(TARGET), { recursive: true });
  await page.screenshot({ path: TARGET });
} finally {
  await browser.close();
  await running.stop();
}
