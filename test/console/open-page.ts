/** Helpers for the browser tests. With FULCRUM_SCREENSHOTS=1, they save screenshots to dist/screenshots. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import type { Browser, Page } from 'playwright-core';
import { hasBrowser } from './browser.js';

const SCREENSHOTS = fileURLToPath(new URL('../../screenshots/', import.meta.url));
/** Detects a hang. */
export const WAIT_MS = 240_000;
export const MINUTES_5 = 300_000;

const ABORTED = 'net::ERR_ABORTED';

type Body = (t: ExecutionContext) => Promise<void>;

/** Declares a serial test that is skipped if no browser is installed. */
export function withBrowser(title: string, body: Body): void {
  const declare = hasBrowser ? test.serial : test.serial.skip;
  declare(title, (t) => {
    t.timeout(MINUTES_5);
    return body(t);
  });
}

interface Screen {
  readonly width?: number;
  readonly height?: number;
  readonly dark?: boolean;
}

/** Opens the console and waits for the cluster state. `problems` collects browser errors. */
export async function openPage(
  browser: Browser,
  url: string,
  { width = 1440, height = 900, dark = false }: Screen = {},
) {
  const context = await browser.newContext({
    reducedMotion: 'reduce',
    viewport: { width, height },
    colorScheme: dark ? 'dark' : 'light',
  });
  const page = await context.newPage();
  page.setDefaultTimeout(WAIT_MS);
  const problems: string[] = [];
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) problems.push(message.text());
  });
  page.on('pageerror', (error) => problems.push(error.message));
  page.on('requestfailed', (request) => problems.push(`${request.url()} failed: ${request.failure()?.errorText}`));
  page.on('request', (request) => {
    if (new URL(request.url()).hostname !== '127.0.0.1') problems.push(`${request.url()} is an external URL`);
  });
  await page.goto(url);
  await page.locator('.node.up').nth(2).waitFor();
  return { page, problems, close: () => context.close() };
}

export type OpenPage = Awaited<ReturnType<typeof openPage>>;

/** Loads the page again on another screen, which costs far less than a new browser context. */
export async function reload(
  { page, problems }: OpenPage,
  { width = 1440, height = 900, dark = false }: Screen = {},
): Promise<void> {
  const { length } = problems;
  await page.setViewportSize({ width, height });
  await page.emulateMedia({ colorScheme: dark ? 'dark' : 'light' });
  await page.reload();
  await page.locator('.node.up').nth(2).waitFor();
  // Reloading aborts the previous document's requests.
  problems.push(...problems.splice(length).filter((problem) => !problem.endsWith(ABORTED)));
}

export async function shoot(page: Page, name: string): Promise<void> {
  if (process.env['FULCRUM_SCREENSHOTS'] === '1')
    await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: true });
}
