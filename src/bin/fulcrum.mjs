#!/usr/bin/env node
/** Launcher of the `fulcrum` command. In a source checkout, it first installs dependencies and builds if needed. */
import { existsSync, readFileSync } from 'node:fs';
import * as quick from './quick-program.mjs';

const program = new URL('../../dist/src/bin/cli.js', import.meta.url);
const manifest = new URL('../../package.json', import.meta.url);
const preparation = new URL('../../scripts/prepare.mjs', import.meta.url);

const EXIT_USAGE = 2;
const EXIT_FAILED = 3;
const ECHO_MS = 250;

// Loading or building the program takes a while, and only then can it mask a URL's credentials in the process list.
if (process.argv.slice(2).some((text) => text.includes('@'))) process.title = 'fulcrum';
checkNodeVersion();
const isQuick = quick.isQuick(process.argv.slice(2));
if (existsSync(preparation) && !(isQuick && quick.isCurrent())) await prepareCheckout();
if (process.env.npm_command !== undefined) ignoreSignalEchoes();
if (isQuick) await quick.run();
else await import(program.href);

function checkNodeVersion() {
  const { node } = process.versions;
  const minimum = JSON.parse(readFileSync(manifest, 'utf8')).engines.node.replace('>=', '');
  const [major = 0, minor = 0] = node.split('.').map(Number);
  const [majorMin, minorMin] = minimum.split('.').map(Number);
  if (major < majorMin || (major === majorMin && minor < minorMin))
    exit(EXIT_USAGE, `Node.js ${node} is too old. Install Node.js ${minimum} or newer.`);
}

async function prepareCheckout() {
  const { prepare } = await import(preparation.href);
  try {
    prepare();
  } catch (error) {
    exit(EXIT_FAILED, error instanceof Error ? error.message : String(error));
  }
}

/** @param {number} code @param {string} message @returns {never} */
function exit(code, message) {
  process.stderr.write(`fulcrum: ${message}\n`);
  process.exit(code);
}

/**
 * Drops a signal that repeats within ECHO_MS. npm forwards signals that the terminal has already sent to the process
 * group, so one Ctrl-C arrives twice and would force an immediate shutdown.
 *
 * The start script uses `exec` to make this process npm's direct child. Otherwise npm would not receive its exit code
 * or forward signals to it.
 */
function ignoreSignalEchoes() {
  const emit = process.emit.bind(process);
  const holdOpen = () => undefined;
  /** @type {Set<string | symbol>} */
  const justSeen = new Set();
  /** @type {(event: any, ...values: any[]) => boolean} */
  const emitOnce = (event, ...values) => {
    if (event !== 'SIGINT' && event !== 'SIGTERM') return emit(event, ...values);
    if (justSeen.has(event)) return true;
    justSeen.add(event);
    // Keep a listener installed, or the duplicate signal would kill a program that used `process.once`.
    process.on(event, holdOpen);
    setTimeout(() => {
      justSeen.delete(event);
      process.off(event, holdOpen);
    }, ECHO_MS).unref();
    return emit(event, ...values);
  };
  process.emit = /** @type {any} */ (emitOnce);
}
