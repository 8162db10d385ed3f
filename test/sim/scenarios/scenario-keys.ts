/** The keys other than `x` that scan scenarios write. */
import { makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import type { ScanRequest } from '../../../src/core/request.js';
import type { SimNode } from '../cluster/sim-node.js';
import { neighboursOf } from '../plan/draw-scans.js';

/** The prefix of the keys that a scenario's scans do not cover. */
const OTHER = 'other';

export const SCENARIO_SCAN = {
  kind: 'scan',
  from: '',
  to: OTHER,
  reverse: false,
  limit: 100,
  returns: 'values',
} as const satisfies Partial<ScanRequest>;

/** Starts to delete `count` keys on each side of `key`. */
export function writeTombstones(node: SimNode, key: string, count: number): void {
  for (const one of neighboursOf(key, count)) write(node, one, { kind: 'delete', expect: null });
}

/** Starts to create `count` keys outside the scanned range. */
export function writeOtherKeys(node: SimNode, count: number): void {
  const put = { kind: 'put', value: Buffer.from(OTHER), encoding: 'bytes', ttlMs: 0, expect: null } as const;
  for (let index = 0; index < count; index += 1) write(node, `${OTHER}${index}`, put);
}

function write(node: SimNode, key: string, mutation: Mutation): void {
  const operation = makeOperation(node.mint(key)!, 'consensus', mutation);
  node.execute({ kind: 'mutate', key, level: 'QUORUM', timeoutMs: 1_000, operation, name: null }, () => undefined);
}
