/** Starts and calls the server under test: the embedded server or an installed toxiproxy-server. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OrphanCleanup } from '../../../cluster/processes/orphan-cleanup.js';
import { killAndWait } from '../../../cluster/processes/signals.js';
import { startEmbedded, startInstalled, type ToxiproxyProcess } from '../../../chaos/toxiproxy/toxiproxy-process.js';

export interface Subject {
  readonly url: string;
  stop(): Promise<void>;
}

/** `program` is the path of toxiproxy-server, or undefined for the embedded server. */
export async function startSubject(program: string | undefined): Promise<Subject> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-toxiproxy-'));
  const cleanup = new OrphanCleanup(folder);
  const options = { withParent: true, logFile: join(folder, 'log') };
  const server: ToxiproxyProcess = await (program === undefined
    ? startEmbedded(options)
    : startInstalled(program, options));
  cleanup.watch(server);
  return {
    url: server.url,
    stop: async () => {
      await killAndWait(server);
      await cleanup.finish();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Deletes the proxies left by an earlier test. */
export async function withoutProxies(url: string): Promise<void> {
  const { body } = await ask(url, 'GET', '/proxies');
  for (const name of Object.keys(body as object)) await ask(url, 'DELETE', `/proxies/${name}`);
}

export interface Answer {
  readonly status: number;
  readonly type: string | null;
  /** The response body, parsed if it is JSON. */
  readonly body: unknown;
}

/** Sends one API request. */
export async function ask(url: string, method: string, path: string, body?: unknown): Promise<Answer> {
  const text = body === undefined || typeof body === 'string' ? body : JSON.stringify(body);
  const response = await fetch(`${url}${path}`, { method, ...(text === undefined ? {} : { body: text }) });
  const answer = await response.text();
  return { status: response.status, type: response.headers.get('content-type'), body: parsed(answer) };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}
