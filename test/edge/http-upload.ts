/** An HTTP request that stalls before its last byte, so that it reserves its whole size however its parts arrive. */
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
  const sent = request(url, { method, agent: false, headers: { 'content-length': bytes, ...headers } });
  const response = once(sent, 'response').then(([answer]) => (answer as IncomingMessage).resume());
  response.catch(() => undefined);
  sent.on('error', () => undefined).write(Buffer.alloc(bytes - 1));
  const abort = (): void => void sent.destroy();
  t.teardown(abort);
  return { response, abort, finish: () => void sent.end(Buffer.alloc(1)) };
}
