/** The keys that scenarios write: `x`, `y`, and the surrounding keys of scans. */
import { makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import type { ScanRequest } from '../../../src/core/requests/request.js';
import type { SimNode } from '../cluster/sim-node.js';
import { neighboursOf } from '../plan/draw-scans.js';
import type { Ring } from '../../../src/core/placement/ring.js';

/** The prefix of the keys that a scenario's scans do not cover. */
const OTHER = 'other';
const KEYS_TRIED = 10_000;

export const SCENARIO_SCAN = {
  kind: 'scan',
  from: '',
  to: OTHER,
  reverse: false,
  limit: 100,
  returns: 'values',
} as const satisfies Partial<ScanRequest>;

/** Maps the names in a script to keys. `y` has the replicas of `x` with n2 first, and is outside the scanned range. */
export class ScenarioKeys {
  constructor(
    private readonly ring: Ring,
    private readonly x: string,
  ) {}

  of(name: string): string {
    if (name === 'x') return this.x;
    if (name !== 'y') throw new Error(`unknown key ${name}: scenarios support only the keys x and y`);
    const wanted = this.ring.replicasOf(this.x);
    for (let number = 0; number < KEYS_TRIED; number += 1) {
      const replicas = this.ring.replicasOf(`y${number}`);
      if (replicas[0] === 'n2' && replicas.every((id) => wanted.includes(id))) return `y${number}`;
    }
    throw new Error('no key has the replicas of x with n2 first');
  }

  /** Returns further keys with the replicas of x, in the same order. */
  besideX(count: number): string[] {
    const wanted = this.ring.replicasOf(this.x).join();
    const keys = Array.from({ length: KEYS_TRIED }, (_, number) => `w${number}`);
    return keys.filter((key) => this.ring.replicasOf(key).join() === wanted).slice(0, count);
  }

  namesWhere(matches: (key: string) => boolean): string {
    return ['x', 'y'].filter((name) => matches(this.of(name))).join(' ') || 'none';
  }
}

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
  node.execute(
    { kind: 'mutate', key, level: 'QUORUM', timeoutMs: 1_000, operation, idempotencyKey: null },
    () => undefined,
  );
}
