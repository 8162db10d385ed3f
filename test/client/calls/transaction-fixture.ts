/** A client on scripted nodes that support transactions. */
import { AsyncStackMarker } from '../../../src/adapters/system/async-stack-marker.js';
import { transactionOf } from '../../../src/core/register/transaction.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { failedCheckReply } from '../../../src/core/transaction/transaction-replies.js';
import type { ClientOptions } from '../../../src/index.js';
import { createFixture, goodReply, opening, settled, type Connected } from '../client-fixture.js';
import { valueReply } from '../fake-cluster.js';

export async function connected(options: ClientOptions = {}): Promise<Connected> {
  const here = { ...createFixture(), deps: { stacks: new AsyncStackMarker() } };
  here.cluster.script = goodReply;
  return { ...here, client: await settled(here, opening(here, undefined, options)) };
}

export const CONFLICT = failedCheckReply(transactionOf('try', [{ key: 'a', expect: 'absent', write: null }]), 0, {
  ...valueReply(null),
  existed: true,
});
export const never = (): Promise<never> => new Promise(() => undefined);
export const requestsOf = ({ cluster }: Connected): Request[] => cluster.received.map(({ request }) => request);

/** Answers the next `count` commits with `reply`. */
export function failCommits({ cluster }: Connected, reply: Reply, count = Infinity): void {
  let left = count;
  cluster.script = (node, request) => (request.kind === 'mutate' && left-- > 0 ? reply : goodReply(node, request));
}
