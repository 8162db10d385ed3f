import type { ExecutionContext } from 'ava';
import { hmacCursorSigner } from '../../src/adapters/system/cursor-signing.js';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { Client, type ClientDeps } from '../../src/client/client.js';
import type { SeedNode } from '../../src/client/nodes/node-pool.js';
import { settingsOf } from '../../src/client/calls/settings.js';
import type { ClientOptions } from '../../src/client/calls/options.js';
import { FulcrumError, type ErrorCode } from '../../src/core/errors.js';
import type { MutateRequest, Reply, Request } from '../../src/core/requests/request.js';
import { Ring } from '../../src/core/placement/ring.js';
import type { ChangeTransport } from '../../src/ports/changes.js';
import type { Random } from '../../src/ports/random.js';
import { FakeClock } from './fake-clock.js';
import { RECEIPT } from '../core/receipts.js';
import { FakeCluster, mutated, valueReply, type FakeClusterOptions } from './fake-cluster.js';

/** A change transport that never reports anything. */
export const NO_CHANGES: ChangeTransport = { follow: () => () => undefined };

/** Fixes jitter at half of its range. */
export const HALF: Random = { unit: () => 0.5, hex64: () => '00000000000000cc' };

export interface ClientFixture {
  readonly clock: FakeClock;
  readonly cluster: FakeCluster;
}

export interface Connected extends ClientFixture {
  readonly client: Client;
}

export function createFixture(options: FakeClusterOptions = {}): ClientFixture {
  const clock = new FakeClock();
  return { clock, cluster: new FakeCluster(clock, options) };
}

/** The returned promise settles only if the test advances the fake clock. */
export function opening(
  { clock, cluster, deps: extra }: ClientFixture & { readonly deps?: Partial<ClientDeps> },
  given: readonly SeedNode[] = [{ address: cluster.addressOf('n1') }],
  options: ClientOptions = {},
  random: Random = HALF,
  changes: ChangeTransport = NO_CHANGES,
): Promise<Client> {
  const values = { codec: new MsgpackValueCodec(), seal: hmacCursorSigner };
  const deps = { transport: cluster, changes, clock, random, ...values, ...extra };
  return Client.open(settingsOf(options, given), deps);
}

export async function connected(
  options: ClientOptions & FakeClusterOptions & { readonly random?: Random } = {},
): Promise<Connected> {
  const here = createFixture(options);
  const client = opening(here, undefined, options, options.random);
  await here.clock.turn();
  return { ...here, client: await client };
}

/** Makes each listed node reply after its delay in milliseconds. Unlisted nodes never reply. */
export function answersAfter({ cluster, clock }: ClientFixture, delaysMs: Record<string, number>): void {
  cluster.script = (node, request) => {
    const delayMs = delaysMs[node];
    const { pipe, sent } = cluster.received.findLast((one) => one.request === request)!;
    const reply = goodReply(node, request);
    if (delayMs === 0) return reply;
    if (delayMs !== undefined) clock.setTimer(delayMs, () => pipe.answer(sent, reply));
    return undefined;
  };
}

/** Returns a reply that lists the responding node as the only replica that took part. */
export function goodReply(node: string, request: Request): Reply {
  const receipt = { ...RECEIPT, replicas: [node], coordinator: node };
  return request.kind === 'mutate' ? { ...mutated(request), receipt } : valueReply(null, { receipt });
}

/** Returns the number of requests that each node received. */
export function askedOf({ cluster }: ClientFixture): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { node } of cluster.received) counts[node] = (counts[node] ?? 0) + 1;
  return counts;
}

/** Advances the fake clock until the promise settles. */
export async function settled<T>({ clock }: ClientFixture, call: Promise<T>, stepMs = 10): Promise<T> {
  const state = { isSettled: false };
  const end = (): void => void (state.isSettled = true);
  call.then(end, end);
  for (let step = 0; !state.isSettled && step < 5_000; step += 1) await clock.pass(stepMs);
  return call;
}

/** Returns a key with exactly these replicas, in ring order. */
export function keyOf(replicas: readonly string[], nodes: readonly string[] = ['n1', 'n2', 'n3']): string {
  const ring = new Ring({ nodes, replicas: replicas.length });
  for (let i = 0; i < 10_000; i += 1) {
    const key = `key-${i}`;
    if (ring.replicasOf(key).join() === replicas.join()) return key;
  }
  throw new Error(`no key has the home replicas ${replicas.join()}`);
}

export async function fails(t: ExecutionContext, call: Promise<unknown>, code: ErrorCode): Promise<FulcrumError> {
  const error = await t.throwsAsync(call, { instanceOf: FulcrumError });
  t.is(error.code, code, error.message);
  return error;
}

/** Returns the operation timestamp of each mutation that reached a node. */
export function operationTimes(cluster: FakeCluster): number[] {
  return cluster.received.map(({ request }) => (request as MutateRequest).operation.id.time);
}
