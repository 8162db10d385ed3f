/**
 * Hinted handoff: stores writes (hints) for unreachable replicas and delivers them when the replica is back. If the
 * replica rejects a hint because it promised a higher ballot, it runs a consensus round that considers the hinted write
 * (docs/protocol.md rule 16).
 */
import { messageOf } from '../../core/errors.js';
import type { Ballot } from '../../core/register/ballot.js';
import {
  HINT_BYTES_PER_SECOND,
  HINT_INDEX_BYTES_MAX,
  HINT_LIFETIME_MS,
  HINT_SWEEP_PERIOD_MS,
} from '../../core/defaults.js';
import { nextBatchSize } from '../../core/peers/batch-size.js';
import { HintIndex, type Hint, type StoredHint } from '../../core/repair/hints.js';
import type { PeerStats } from '../../core/live/node-stats.js';
import type { State } from '../../core/register/state.js';
import type { MetadataCodec } from '../../ports/codecs.js';
import type { MetadataChange, Store } from '../../ports/store.js';
import { PeriodicTask } from './periodic-task.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { KeyRepair } from './key-repair.js';
import type { RepairContext } from './context.js';

interface HintedHandoffDeps {
  readonly context: RepairContext;
  readonly store: Store;
  readonly codec: MetadataCodec;
  readonly keyRepair: KeyRepair;
  /** The fraction of {@link HINT_INDEX_BYTES_MAX} to use. Default: 1. */
  readonly memoryScale?: number | undefined;
  /** Called with each stored asynchronous write (rule 33). */
  readonly onOwnHint: (hint: StoredHint) => void;
}

/** Number of hints loaded per disk read at startup. */
const HINTS_PER_PAGE = 256;
/** The range of the batch size, which follows the rate of the link. */
const BATCH_BYTES = { min: 64 * 1024, max: HINT_BYTES_PER_SECOND };

export class HintedHandoff extends PeriodicTask<HintedHandoffDeps> {
  /** Numbers of hints delivered and expired since startup. */
  delivered = 0;
  expired = 0;

  readonly #index = new HintIndex();
  readonly #draining = new Set<string>();

  protected begin(): void {
    this.#load('');
    this.#sweep();
  }

  /** Stores a hint. `done` receives true once it is durable, or false if it does not fit. */
  keep(target: string, key: string, ballot: Ballot, state: State, done: (kept: boolean) => void): void {
    const { clock, replica, space } = this.deps.context;
    const isIndexFull = this.#index.memoryBytes >= HINT_INDEX_BYTES_MAX * (this.deps.memoryScale ?? 1);
    if (space.isFull || isIndexFull) return done(false);
    const storedAtMs = Math.floor(clock.physicalMicros() / 1_000);
    const bytes = this.deps.codec.packHint({ target, key, ballot, state, storedAtMs });
    switch (this.#index.add(target, { key, ballot, bytes: bytes.length, storedAtMs })) {
      case 'overflow':
        replica.writeMetadata(hintEntry(target, key, null));
        done(false);
        return;
      case 'store':
        replica.writeMetadata(hintEntry(target, key, bytes));
        break;
      case 'known':
    }
    replica.whenWritten(() => {
      done(true);
    });
  }

  /** Delivers the hints for a node, subject to the rate limit. */
  drain(target: string): void {
    if (this.isStopped || this.#draining.has(target) || !this.#index.targets().includes(target)) return;
    this.#draining.add(target);
    this.#deliverNextBatch(target, BATCH_BYTES.min);
  }

  /** Drops all hints for a node, after its removal or during a policy change (docs/protocol.md rule 19). */
  forget(target: string): void {
    for (const { key } of this.#index.forget(target))
      this.deps.context.replica.writeMetadata(hintEntry(target, key, null));
  }

  /** Returns the number and size of the hints stored for a node. */
  keptFor(target: string): Pick<PeerStats, 'hints' | 'hintBytes'> {
    const { hints, bytes } = this.#index.stats(target);
    return { hints, hintBytes: bytes };
  }

  #deliverNextBatch(target: string, batchBytes: number): void {
    const { clock, links, replica } = this.deps.context;
    if (this.isStopped || !links.reachable(target) || links.isFull(target)) {
      this.#draining.delete(target);
      return;
    }
    const startedMs = clock.monotonicMs();
    const { hints, waitMs } = this.#index.next(target, startedMs, batchBytes);
    let failed = false;
    const next = (): void => {
      const nextBytes = nextBatchSize(batchBytes, clock.monotonicMs() - startedMs, BATCH_BYTES);
      if (failed || (waitMs === null && hints.length === 0)) this.#draining.delete(target);
      else if (waitMs === null) this.#deliverNextBatch(target, nextBytes);
      else
        clock.setTimer(waitMs, () => {
          this.#deliverNextBatch(target, nextBytes);
        });
    };
    if (hints.length === 0) return next();
    // Hints are indexed on arrival but delivered from the store, so wait until they are written.
    replica.whenWritten(() => {
      const deliver = (hint: Hint, done: () => void): void => {
        this.#deliver(target, hint, (delivered) => {
          failed ||= !delivered;
          done();
        });
      };
      forEachLimited(hints, Infinity, deliver, next);
    });
  }

  #deliver(target: string, hint: Hint, done: (delivered: boolean) => void): void {
    const { context } = this.deps;
    const ended = (delivered: boolean): void => {
      const isGone = this.#index.ended(target, hint.key, hint.ballot, delivered ? 'delivered' : 'failed');
      if (isGone) context.replica.writeMetadata(hintEntry(target, hint.key, null));
      if (delivered) this.delivered += 1;
      done(delivered);
    };
    this.#read(target, hint, (error, kept) => {
      if (error !== null) {
        context.log.warn({ error: error.message }, 'could not read a write stored for hinted handoff');
        ended(false);
      } else if (kept === undefined) ended(true);
      else this.deps.keyRepair.handOff(target, kept.key, kept, ended);
    });
  }

  /** Reads a hint from the store. Passes undefined if it is missing or corrupt. */
  #read(target: string, hint: Hint, use: (error: Error | null, kept: StoredHint | undefined) => void): void {
    const name = hintName(target, hint.key);
    this.deps.store.metadata('hint', name, '', 1, (error, metadata) => {
      const entry = metadata[0];
      use(error, entry?.name === name ? this.#decodeHint(entry.bytes) : undefined);
    });
  }

  #load(after: string): void {
    this.deps.store.metadata('hint', '', after, HINTS_PER_PAGE, (error, metadata) => {
      if (this.isStopped) return;
      if (error !== null)
        this.deps.context.log.warn({ error: error.message }, 'could not load the writes stored for hinted handoff');
      for (const { bytes } of metadata) {
        const kept = this.#decodeHint(bytes);
        if (kept?.target === this.deps.context.self.node) this.deps.onOwnHint(kept);
        else if (kept !== undefined) this.#index.add(kept.target, { ...kept, bytes: bytes.length });
      }
      if (metadata.length === HINTS_PER_PAGE) this.#load(metadata.at(-1)!.name);
    });
  }

  #decodeHint(bytes: Uint8Array): StoredHint | undefined {
    try {
      return this.deps.codec.unpackHint(bytes);
    } catch (error) {
      const reason = messageOf(error);
      this.deps.context.log.error({ reason }, 'a stored hint is damaged; anti-entropy will repair the key instead');
      return undefined;
    }
  }

  /** Drops expired hints and hints for removed nodes, and retries the delivery of all others. */
  #sweep(): void {
    const { links, replica, ring } = this.deps.context;
    const nowMs = Math.floor(links.clocks.discardTime(HINT_LIFETIME_MS) / 1_000);
    for (const { target, hint } of this.#index.expired(nowMs)) {
      replica.writeMetadata(hintEntry(target, hint.key, null));
      this.expired += 1;
    }
    for (const target of this.#index.targets()) {
      if (ring.isMember(target)) this.drain(target);
      else this.forget(target);
    }
    this.later(HINT_SWEEP_PERIOD_MS, () => this.#sweep());
  }
}

function hintName(target: string, key: string): string {
  return `${target}\n${key}`;
}

export function hintEntry(target: string, key: string, bytes: Uint8Array | null): MetadataChange {
  return { space: 'hint', name: hintName(target, key), bytes };
}
