import { status, type ServiceError } from '@grpc/grpc-js';
import type { ExecutionContext } from 'ava';
import { UnaryClient } from '../calls/unary-client.js';
import { AWKWARD_KEYS } from '../documented-proxies.js';

/** Checks that the gRPC proxy at `address` passes awkward keys, and the errors that name them. */
export async function checkAwkwardKeys(t: ExecutionContext, address: string): Promise<void> {
  const client = new UnaryClient(address);
  t.teardown(() => client.close());
  const failure = (method: string, request: object): Promise<ServiceError> =>
    t.throwsAsync<ServiceError>(client.call(method, request));
  for (const key of AWKWARD_KEYS) {
    await client.put(key, key);
    t.is((await client.get(key)).value.toString(), key);
    const { code, details, metadata } = await failure('Commit', { items: [{ key, ifAbsent: true }] });
    t.is(code, status.FAILED_PRECONDITION, details);
    t.is(decodeURIComponent(String(metadata.get('fulcrum-key')[0])), key);
    t.is((await failure('Put', { key, ifAbsent: true })).code, status.FAILED_PRECONDITION);
    t.is((await failure('Put', { key, operationId: key.repeat(3) })).code, status.INVALID_ARGUMENT);
  }
}
