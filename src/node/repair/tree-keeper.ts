/**
 * Keeps this node's Merkle trees: built by one scan of the store after the start, kept up to date by every write from
 * the first on (core/repair/merkle-forest).
 */
import { isNone, type Ballot } from '../../core/register/ballot.js';
import { isAhead } from '../../core/register/learning.js';
import { MerkleForest } from '../../core/repair/merkle-forest.js';
import type { KeyBallot } from '../../core/repair/merkle-comparison.js';
import type { Ring } from '../../core/ring.js';
import { emptyRecord, type Record } from '../../core/register/register.js';
import { compareKeys } from '../../core/scan/key-range.js';
import type { Timer } from '../../ports/clock.js';
import type { Store } from '../../ports/store.js';
import { fewAtOnce } from './few-at-once.js';
import type { GivingWay } from './giving-way.js';
import { LeafIndex, type LeafIndexParts } from './leaf-index.js';
import type { RecordStep } from '../replica/record-watcher.js';
import type { Tools } from '../requests/tools.js';

interface TreeKeeperParts extends LeafIndexParts {
  readonly tools: Tools;
  readonly ring: Ring;
  readonly store: Store;
  readonly givingWay: GivingWay;
}

/** Records read together while the trees are built; requests are served between two of these. */
const SCAN_PAGE = 512;
const AHEAD_PAGE = 10_000;
/** Nobody waits for room on the disk: after each page dropped, callers have so many times as long for themselves. */
const DROP_REST = 9;

export class TreeKeeper {
  forest: MerkleForest;
  readonly #parts: TreeKeeperParts;
  readonly #index: LeafIndex;
  /** Keys whose records say more than their states: trees do not tell them apart (PROTOCOL.md rule 18h). */
  readonly #ahead = new Set<string>();
  #stopped = false;
  #scanned = 0;
  /** The names of all arcs. */
  #groups = '';
  /** Whether there are keys here that other nodes keep now. */
  #hasForeign = false;
  #mayDrop = false;
  /** The next page of them. */
  #dropping: Timer | undefined;

  constructor(parts: TreeKeeperParts) {
    this.#parts = parts;
    this.#index = new LeafIndex(parts);
    this.forest = new MerkleForest(parts.tools.self.node);
  }

  get scanned(): number {
    return this.#scanned;
  }

  /** Builds the trees: those of all arcs, also where this node has no key yet. */
  start(): void {
    const { ring } = this.#parts;
    this.#groups = groupsOf(ring);
    this.forest.plant(ring.arcs);
    this.#scan(this.forest, '');
  }

  /** Home replicas have changed: trees are built anew, unless only votes have moved, or all keys are where they were to go. */
  replant(): void {
    const { ring, tools } = this.#parts;
    const groups = groupsOf(ring);
    const isSame = groups === this.#groups;
    this.#groups = groups;
    if (isSame) return this.forest.plant(ring.arcs);
    if (this.forest.merge(ring.arcs)) {
      this.#hasForeign = true;
      return this.#maybeDrop();
    }
    const forest = new MerkleForest(tools.self.node);
    this.forest = forest;
    forest.plant(ring.arcs);
    // What was changed before is in the store by then; of later changes the trees are told.
    tools.replica.whenWritten(() => this.#scan(forest, ''));
  }

  stop(): void {
    this.#stopped = true;
    this.#index.stop();
    this.#dropping?.cancel();
  }

  /** This node takes part: from now on it drops what others keep now. */
  takesPart(): void {
    this.#mayDrop = true;
    this.#maybeDrop();
  }

  /** Keys whose records say more than their states: the next ones in order. */
  ahead(after: string): { readonly keys: readonly string[]; readonly more: boolean } {
    const left = [...this.#ahead].filter((key) => compareKeys(key, after) > 0).sort(compareKeys);
    return { keys: left.slice(0, AHEAD_PAGE), more: left.length > AHEAD_PAGE };
  }

  /** Hears every change that may take a record ahead of its state. */
  judge(key: string, record: Record): void {
    if (isAhead(record)) this.#ahead.add(key);
    else this.#ahead.delete(key);
  }

  /** Hears every change of a record, in the turn in which it happens. */
  changed({ key, before, after }: RecordStep): void {
    // An owner that goes on takes no record ahead that was not.
    if (this.#ahead.size > 0 && this.#ahead.has(key)) this.judge(key, after);
    if (before.accepted === after.accepted) return;
    this.forest.wrote(key, this.#parts.ring.arcOf(key), before.accepted, after.accepted);
    const [wasThere, isThere] = [!isNone(before.accepted), !isNone(after.accepted)];
    if (wasThere !== isThere) this.#index.changed(key, isThere);
  }

  /** The keys of these leaves with what is accepted under them now. */
  keysOf(group: string, asked: readonly number[], done: (keys: readonly KeyBallot[]) => void): void {
    const keys: KeyBallot[] = [];
    const tree = this.forest.isComplete ? this.forest.tree(group) : undefined;
    const leaves = tree === undefined ? asked : asked.filter((leaf) => tree.hasKeys(leaf));
    const found = (ofAll: readonly string[], next: () => void): void => {
      const here = ofAll.filter((key) => this.#parts.ring.arcOf(key).group === group);
      this.#ballotsOf(here, (key, accepted) => keys.push({ key, accepted }), next);
    };
    this.#index.keysOf(leaves, found, () => done(keys));
  }

  #ballotsOf(keys: readonly string[], add: (key: string, accepted: Ballot) => void, done: () => void): void {
    const read = (key: string, isRead: () => void): void => {
      this.#parts.tools.replica.accepted(key, (accepted) => {
        if (!isNone(accepted)) add(key, accepted);
        isRead();
      });
    };
    fewAtOnce(keys, Infinity, read, done);
  }

  #scan(forest: MerkleForest, after: string): void {
    const { store, ring, tools } = this.#parts;
    if (after === '') this.#index.size = 0;
    store.scan(after, SCAN_PAGE, (error, { entries, more }) => {
      if (this.#stopped || forest !== this.forest) return;
      if (error !== null) return this.#parts.onFatal(error);
      for (const { key, record } of entries) {
        forest.scanned(key, ring.arcOf(key), record.accepted);
        this.judge(key, record);
        this.#hasForeign ||= this.#isForeign(key);
      }
      this.#scanned += entries.length;
      this.#index.size += entries.length;
      if (!more) {
        forest.scanEnded();
        return this.#maybeDrop();
      }
      tools.clock.defer(() => this.#parts.givingWay.run(() => this.#scan(forest, entries.at(-1)!.key)));
    });
  }

  #isForeign(key: string): boolean {
    const { ring, tools } = this.#parts;
    return !ring.isMoving && !ring.homeReplicas(key).includes(tools.self.node);
  }

  #maybeDrop(): void {
    this.#dropping?.cancel();
    if (this.#mayDrop && this.forest.isComplete) this.#dropForeign('');
  }

  /** What other nodes keep now, and have settled before this one gave it up (PROTOCOL.md rule 18e). */
  #dropForeign(after: string): void {
    const { store, tools } = this.#parts;
    if (!this.#hasForeign || this.#stopped) return;
    const beganMs = tools.clock.monotonicMs();
    store.scan(after, SCAN_PAGE, (error, { entries, more }) => {
      if (this.#stopped || error !== null) return;
      const foreign = entries.filter(({ key }) => this.#isForeign(key));
      const drop = ({ key }: { readonly key: string }, done: () => void): void =>
        tools.replica.learn(key, (_, floor) => emptyRecord(floor), done);
      fewAtOnce(foreign, Infinity, drop, () => {
        if (!more) return void (this.#hasForeign = false);
        const restMs = DROP_REST * (tools.clock.monotonicMs() - beganMs);
        this.#dropping = tools.clock.setTimer(restMs, () => this.#dropForeign(entries.at(-1)!.key));
      });
    });
  }
}

function groupsOf({ arcs }: Ring): string {
  return [...new Set(arcs.map(({ group }) => group))].sort().join(', ');
}
