/**
 * `npm run screenshot`: regenerates docs/experiments/console.png, showing three zones after one of them was isolated.
 */
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { launchBrowser } from './browser.js';
import { startChaosConsole } from './chaos-console.js';

const TARGET = fileURLToPath(new URL('../../../docs/experiments/console.png', import.meta.url));
const VIEWPORT = { width: 1400, height: 900 };
/** Durations of the phases, which together fill the charts. The last one outlasts the nodes' sampling window. */
const HEALTHY_MS = 45_000;
const CUT_MS = 25_000;
const HEALED_MS = 45_000;

const running = await startChaosConsole({
  nodes: 6,
  zones: ['eu', 'us', 'ap'],
  zoneLatency: 'typical',
  counterfactuals: 0.2,
});
const browser = await launchBrowser();
try {
  const page = await browser.newPage({ viewport: VIEWPORT, colorScheme: 'light' });
  await page.goto(running.url);
  await page.waitForTimeout(HEALTHY_MS);
  await page.locator('[data-zone=ap] text').click();
  await page.getByRole('button', { name: 'Isolate' }).click();
  await page.waitForTimeout(CUT_MS);
  await page.getByRole('button', { name: 'Reconnect' }).click();
  await page.waitForTimeout(HEALED_MS);
  await mkdir(dirname(TARGET), { recursive: true });
  await page.screenshot({ path: TARGET });
} finally {
  await browser.close();
  await running.stop();
}
