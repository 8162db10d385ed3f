/**
 * Copies whole key ranges from a peer in key order, so that both disks work sequentially (docs/protocol.md rule 18h).
 * The copy is no snapshot and proves nothing: the Merkle tree comparison that follows finds whatever it missed.
 */
import { STREAM_PAGE_BYTES_MAX, STREAM_PAGE_KEYS_MAX } from '../../../core/defaults.js';
import { nextBatchSize } from '../../../core/peers/batch-size.js';
import { isWellFormedRecord, transferBytes, type StreamedRecord } from '../../../core/register/replica-catch-up.js';
import { DEPTH, DIGEST_WORDS } from '../../../core/repair/merkle-tree.js';
import type { RepairReply } from '../../../core/repair/repair-message.js';
import { forEachLimited } from '../../../core/util/for-each-limited.js';
import type { MerkleIndex } from '../../repair/merkle-index.js';
import { requestFromPeer } from '../../requests/peer-request.js';
import type { TransferThrottle } from '../../repair/transfer-throttle.js';
import type { MembershipContext } from '../context.js';

interface RangeStreamDeps {
  readonly context: MembershipContext;
  readonly trees: MerkleIndex;
  readonly throttle: TransferThrottle;
}

type Page = Extract<RepairReply, { readonly kind: 'records' }>;
/** Stores the records, and calls back once they are durable. */
type StorePage = (records: readonly StreamedRecord[], done: () => void) => void;

/** Pages start small and at most double, because the speed of the link and the size of the records are unknown. */
const FIRST_PAGE_LIMITS = { limit: 2, bytesMax: 16 * 1024 };
/** The pages that are being fetched or stored at one time. */
const PAGES_IN_FLIGHT_MAX = 3;
/** The tree nodes whose leaves are sampled to estimate how much of a range differs. */
const SAMPLED_NODES = Array.from({ length: 16 }, (_, node) => node);
/** A range is streamed if more than this fraction of the peer's sampled leaves differs. */
const STREAMED_SHARE = 0.9;

/** Selects the replica sets of which this node lacks so much that streaming beats comparing. Undefined on failure. */
export function groupsToStream(
  { context, trees }: RangeStreamDeps,
  peer: string,
  groups: readonly string[],
  done: (selected: readonly string[] | undefined) => void,
): void {
  const selected: string[] = [];
  let hasFailed = false;
  const sample = (group: string, next: () => void): void => {
    const isEmpty =
      trees.forest
        .tree(group)
        ?.root()
        .every((word) => word === 0) === true;
    const [level, nodes] = isEmpty ? [0, [0]] : [DEPTH - 1, SAMPLED_NODES];
    const request = { kind: 'children', group, level, nodes } as const;
    requestFromPeer(context, peer, request, 'digests', (reply) => {
      const ours = trees.forest.answer(request);
      if (reply === undefined || ours === undefined) hasFailed = true;
      else if (differingShare(ours, reply.digests) > STREAMED_SHARE) selected.push(group);
      next();
    });
  };
  forEachLimited(groups, SAMPLED_NODES.length, sample, () => done(hasFailed ? undefined : selected));
}

function differingShare(ours: Uint32Array, theirs: Uint32Array): number {
  let [used, differing] = [0, 0];
  for (let at = 0; at < theirs.length; at += DIGEST_WORDS) {
    if (theirs[at] === 0) continue;
    used += 1;
    if (ours[at] !== theirs[at]) differing += 1;
  }
  return differing / Math.max(used, 1);
}

export class RangeStream {
  /** The last key received; null at the end. All replicas use the same key order, so any of them can continue. */
  #lastReceivedKey: string | null = '';
  #pageLimits = FIRST_PAGE_LIMITS;
  #scannedValues = 0;
  #storedValues = 0;
  readonly #beganAtMs: number;

  constructor(
    private readonly deps: RangeStreamDeps,
    readonly groups: readonly string[],
  ) {
    this.#beganAtMs = deps.context.clock.monotonicMs();
  }

  /** Fraction completed, 0 to 1. */
  get progress(): number {
    if (this.#lastReceivedKey === null) return 1;
    return this.#storedValues === 0 ? 0 : Math.min(1, this.#scannedValues / this.#storedValues);
  }

  /** The time left at the average speed so far. Undefined at the very start and at the end. */
  get remainingMs(): number | undefined {
    const { progress } = this;
    if (progress < 0.01 || progress === 1) return undefined;
    return ((this.deps.context.clock.monotonicMs() - this.#beganAtMs) * (1 - progress)) / progress;
  }

  /** Starts or resumes the copy. Earlier pages are stored while the next one is fetched. */
  run(peer: string, store: StorePage, done: (isComplete: boolean) => void): void {
    this.#pageLimits = FIRST_PAGE_LIMITS;
    let [storing, isFetching, hasEnded] = [0, false, false];
    const advance = (): void => {
      if (hasEnded && storing === 0) return done(this.#lastReceivedKey === null);
      if (hasEnded || isFetching || storing === PAGES_IN_FLIGHT_MAX) return;
      isFetching = true;
      this.#fetch(peer, (page) => {
        isFetching = false;
        if (page === undefined) hasEnded = true;
        else storing += 1;
        advance();
        // Let the next request leave first, so that the source works in the meantime.
        if (page !== undefined) this.deps.context.clock.defer(() => store(page.records, stored));
      });
    };
    const stored = (): void => {
      storing -= 1;
      advance();
    };
    advance();
  }

  #fetch(peer: string, done: (page: Page | undefined) => void): void {
    const { context, throttle } = this.deps;
    if (this.#lastReceivedKey === null || context.space.isFull) return done(undefined);
    const request = { kind: 'stream', groups: this.groups, after: this.#lastReceivedKey, ...this.#pageLimits } as const;
    throttle.run(() => {
      const sentMs = context.clock.monotonicMs();
      requestFromPeer(context, peer, request, 'records', (page) => {
        if (page?.records.every(isWellFormedRecord) !== true) return done(undefined);
        const bytes = page.records.reduce((sum, record) => sum + transferBytes(record.key, record), 0);
        this.#lastReceivedKey = page.through;
        this.#scannedValues += page.scannedValues;
        this.#storedValues = page.storedValues;
        this.#resize(page.scanned, bytes, context.clock.monotonicMs() - sentMs);
        throttle.received(bytes, () => done(page));
      });
    });
  }

  #resize(scanned: number, bytes: number, tookMs: number): void {
    const max = Math.min(STREAM_PAGE_BYTES_MAX, this.deps.throttle.bytesPerSecond);
    const bytesMax = nextBatchSize(bytes, tookMs, { min: FIRST_PAGE_LIMITS.bytesMax, max });
    const limit = Math.ceil(scanned * Math.min(2, bytesMax / Math.max(bytes, 1)));
    this.#pageLimits = { bytesMax, limit: Math.min(limit, STREAM_PAGE_KEYS_MAX) };
  }
}
