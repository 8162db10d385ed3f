import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { sharedLookup } from '../../src/adapters/system/host-lookup.js';

interface HttpAnswer {
  readonly status: number;
  /** The parsed body, or undefined if it is not JSON. */
  readonly body: unknown;
}

const TIMEOUT_MS = 1_000;

/** Sends a GET request on a new connection. Returns undefined if the request fails or times out. */
export async function getJson(address: string, path: string, timeoutMs = TIMEOUT_MS): Promise<HttpAnswer | undefined> {
  const signal = AbortSignal.timeout(timeoutMs);
  const request = get(`http://${address}${path}`, { agent: false, signal, lookup: sharedLookup }).on(
    'error',
    () => undefined,
  );
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const body = await json(response).catch(() => undefined);
    return signal.aborted ? undefined : { status: response.statusCode ?? 0, body };
  } catch {
    return undefined;
  }
}
