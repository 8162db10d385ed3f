/**
 * The transaction commands of scenario scripts (see scenario.ts). The primary of x is n1, and that of y is n2.
 *
 *     a: atomic x=1 y=absent via n3     write x and delete y, in a slot whose primary is n3
 *     a: atomic x?z y?absent via n3     check that x has the version of `z`, and that y has no value
 *     a: atomic x+5 y-1 min 0 via n3    increment both keys; the outcome begins with their sums
 *     ... slot n3,n4,n5                 use a slot whose replicas begin with these nodes
 *     a: try x=1 op-id one via n3       commit as `client.transaction` does; `validate` if it has no writes
 *     ... wide                          also delete five keys with the replicas of x
 *     checks locked                     setting: coordinators lock checked keys too
 *     r: resolve op-id one via n3       look up the outcome of a transaction
 *     s: snapshot x y via n3            read both keys
 *     i: intent x                       remember the intent on the disk of n1
 *     l: lock x as i, l: release x as i repeat a step of that intent's attempt
 *     k: set-slot marked via n3         replace the node's copy of the slot; also `paused` and `generation 1`
 *     hold lock:n3>n2, cut release:n3>n1   block only the forwarded locks or releases
 *     locked => x y                     check which keys have an intent on any running member
 *     marked n3 => x y                  check the keys in the backup mark of the slot of n3
 */
import { makeIncrement } from '../../../src/core/register/counter.js';
import type { Expectation, Mutation } from '../../../src/core/register/operation.js';
import type { Ring } from '../../../src/core/placement/ring.js';
import type { Intent } from '../../../src/core/register/intent.js';
import { decodeSlot, encodeSlot } from '../../../src/core/transaction/slot-codec.js';
import { EMPTY_SLOT, SLOT_COUNT, slotKey, type Slot } from '../../../src/core/transaction/slot.js';
import { transactionOf, type TransactionAction, type TransactionItem } from '../../../src/core/register/transaction.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { ScenarioKeys } from './scenario-keys.js';
import { after } from './scenario-parser.js';

/** The requests that only a node may send. */
export const INTERNAL_VERBS = ['lock', 'release', 'set-slot'];

const PAUSE_MS = 2_000;
const DELETION = { value: null, encoding: 'bytes', ttlMs: 0 } as const;

export class ScenarioTransactions {
  readonly #intents = new Map<string, Intent>();

  constructor(
    private readonly cluster: SimCluster,
    private readonly ring: Ring,
    private readonly keys: ScenarioKeys,
    private readonly expectation: (label: string | undefined) => Expectation | null,
  ) {}

  /** Returns undefined if the command is not about a transaction. */
  writeOf(words: readonly string[]): { key: string; mutation: Mutation } | undefined {
    const [verb = '', name = ''] = words;
    if (verb === 'lock' || verb === 'release') return { key: this.keys.of(name), mutation: this.#step(verb, words) };
    if (!['atomic', 'try', 'validate', 'resolve', 'snapshot', 'set-slot'].includes(verb)) return undefined;
    const via = after('via', words) ?? 'n1';
    const key = this.#slotOn(after('slot', words) ?? via);
    if (verb === 'set-slot') return { key, mutation: this.#slotPut(via, key, words) };
    const action = verb === 'atomic' ? 'commit' : (verb as TransactionAction);
    return { key, mutation: transactionOf(action, this.#items(words)) };
  }

  rememberIntent(label: string, name: string): string {
    const intent = this.cluster.node('n1').disk.synced(this.keys.of(name))?.state?.intent;
    if (intent == null) throw new Error(`${name} has no intent on n1`);
    this.#intents.set(label, intent);
    return '';
  }

  describeLocks(): string {
    const { nodes } = this.cluster;
    return this.keys.namesWhere((key) => nodes.some((node) => node.running && node.disk.synced(key)?.state?.intent));
  }

  describeMark(node: string): string {
    const { mark } = this.#storedSlot(node, this.#slotOn(node));
    return mark === null ? 'no mark' : this.keys.namesWhere((key) => mark.keys.includes(key));
  }

  #items(words: readonly string[]): TransactionItem[] {
    return words.flatMap((word): TransactionItem[] => {
      const [, name, check, text, by] = /^([xy])(?:\?(\w+))?(?:=(\w+)|([+-]\d+))?$/.exec(word) ?? [];
      if (word === 'wide') return this.keys.besideX(5).map((key) => ({ key, expect: null, write: DELETION }));
      if (name === undefined) return [];
      const value = text === undefined || text === 'absent' ? null : Buffer.from(text);
      const put = text === undefined ? null : ({ value, encoding: 'bytes', ttlMs: 0 } as const);
      const min = Number(after('min', words) ?? -Infinity);
      const write = by === undefined ? put : makeIncrement(Number(by), { min });
      return [{ key: this.keys.of(name), expect: this.expectation(check), write }];
    });
  }

  #step(kind: 'lock' | 'release', words: readonly string[]): Mutation {
    const intent = this.#intents.get(after('as', words) ?? '');
    if (intent === undefined) throw new Error(`a ${kind} needs "as" and the label of an intent`);
    const { attempt, holdMs, write, stamp } = intent;
    return kind === 'lock'
      ? { kind, attempt, holdMs, write, waits: false, expect: null }
      : { kind, attempt, stamp, expect: null };
  }

  #slotPut(via: string, key: string, [, change, generation]: readonly string[]): Mutation {
    const slot = this.#storedSlot(via, key);
    const changedAt = Math.floor(this.cluster.node(via).now());
    const pauseMs = change === 'paused' ? PAUSE_MS : 0;
    const mark = { backup: 'backup', createdAt: changedAt, changedAt, pauseMs, sequence: 0, keys: [], taken: [] };
    const next = change === 'generation' ? { ...slot, generation: Number(generation) } : { ...slot, mark };
    return { kind: 'put', value: encodeSlot(next), encoding: 'bytes', ttlMs: 0, expect: null };
  }

  #storedSlot(node: string, key: string): Slot {
    const value = this.cluster.node(node).disk.synced(key)?.state?.value;
    return value == null ? EMPTY_SLOT : decodeSlot(value)!;
  }

  #slotOn(replicas: string): string {
    for (let slot = 0; slot < SLOT_COUNT; slot += 1)
      if (this.ring.replicasOf(slotKey(slot)).join().startsWith(replicas)) return slotKey(slot);
    throw new Error(`no slot has the replicas ${replicas}`);
  }
}
