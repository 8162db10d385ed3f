/** Starts toxiproxy-server or the embedded server as a child process. */
import { spawn } from 'node:child_process';
import { accessSync, closeSync, constants, openSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { randomFreePorts } from '../../cluster/processes/ports.js';
import { getJson } from '../../cluster/processes/http-json.js';
import { childHandle, type ChildHandle } from '../../cluster/processes/node-child.js';
import { killAndWait } from '../../cluster/processes/signals.js';
import { waitFor } from '../../cluster/processes/wait.js';
import { retryableRefusal } from '../../src/core/errors.js';
import { readyReportOf } from '../ready-report.js';

const TOXIPROXY_PROGRAM = 'toxiproxy-server';

const EMBEDDED_SERVER_SCRIPT = fileURLToPath(new URL('../proxy-server/main.js', import.meta.url));
const START_TIMEOUT_MS = 30_000;
const PORT_ATTEMPTS = 3;

export interface ToxiproxyProcess extends ChildHandle {
  /** The URL of the Toxiproxy HTTP API. */
  readonly url: string;
}

export interface ProcessOptions {
  /** Makes the embedded server exit with this process. Has no effect on an installed toxiproxy-server. */
  readonly withParent: boolean;
  /** The log file of an installed toxiproxy-server. */
  readonly logFile: string;
}

export async function startEmbedded({ withParent }: ProcessOptions): Promise<ToxiproxyProcess> {
  const child = spawn(
    process.execPath,
    [EMBEDDED_SERVER_SCRIPT, '--report', ...(withParent ? ['--with-parent'] : [])],
    {
      detached: true,
      stdio: [withParent ? 'pipe' : 'ignore', 'ignore', 'ignore', 'pipe'],
    },
  );
  const started = childHandle(child);
  const url = await readyReportOf(child);
  if (url !== undefined) return Object.assign(started, { url });
  await killAndWait(started);
  throw retryableRefusal('UNAVAILABLE', 'The embedded Toxiproxy server did not start.');
}

/** Starts the toxiproxy-server executable at the path `program`. */
export async function startInstalled(program: string, options: ProcessOptions): Promise<ToxiproxyProcess> {
  for (let attempt = 1; ; attempt += 1) {
    const [port = 0] = await randomFreePorts(1);
    const log = openSync(options.logFile, 'w', 0o600);
    const child = spawn(program, ['-host', '127.0.0.1', '-port', String(port)], {
      detached: true,
      stdio: ['ignore', log, log],
      env: { ...process.env, LOG_LEVEL: 'error' },
    });
    closeSync(log);
    const started = childHandle(child);
    const answered = await waitFor(async () => {
      if (started.exit !== undefined) return false;
      return (await getJson(`127.0.0.1:${port}`, '/version'))?.status === 200 ? true : undefined;
    }, START_TIMEOUT_MS);
    // Toxiproxy keeps running if its port is taken, so the response may be from another instance. Check the log.
    const output = readFileSync(options.logFile, 'utf8');
    if (answered === true && !output.includes('address already in use')) {
      return Object.assign(started, { url: `http://127.0.0.1:${port}` });
    }
    await killAndWait(started);
    if (attempt === PORT_ATTEMPTS)
      throw retryableRefusal('UNAVAILABLE', `${program} did not answer at port ${port}: ${output.trim()}`);
  }
}

/** Returns the path of toxiproxy-server, or undefined if it is not installed. */
export function installedToxiproxy(path = process.env['PATH'] ?? ''): string | undefined {
  const files = path.split(delimiter).map((folder) => join(folder, TOXIPROXY_PROGRAM));
  return files.find((file) => {
    try {
      accessSync(file, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
