/** An HTTP request whose body stalls until the test finishes it. */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import type { ExecutionContext } from 'ava';

interface StalledUpload {
  readonly response: Promise<IncomingMessage>;
  readonly finish: () => void;
  readonly abort: () => void;
}

export function startUpload(
  t: ExecutionContext,
  url: string,
  method: string,
  bytes: number,
  headers: Readonly<Record<string, string>> = {},
): StalledUpload {
  const firstBytes = Math.ceil(0.75 * bytes);
  const sent = request(url, { method, agent: false, headers: { 'content-length': bytes, ...headers } });
  const response = once(sent, 'response').then(([answer]) => (answer as IncomingMessage).resume());
  response.catch(() => undefined);
  sent.on('error', () => undefined).write(Buffer.alloc(firstBytes));
  const abort = (): void => void sent.destroy();
  t.teardown(abort);
  return { response, abort, finish: () => void sent.end(Buffer.alloc(bytes - firstBytes)) };
}
