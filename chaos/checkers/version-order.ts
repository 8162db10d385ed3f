/** Derives the partial order of a key's versions that a history proves. */
import { isAcknowledged, isLinearizable, type Operation } from './operation.js';

/** Placeholder version for a read that found neither a value nor a version. */
export const ABSENT_VERSION = '(absent)';

/** Returns the version that an operation read or wrote, or undefined if it reported none. */
export function versionSeen(operation: Operation): string | undefined {
  if (operation.outcome !== 'ok') return undefined;
  if (operation.version !== undefined) return operation.version;
  return operation.kind === 'get' && operation.value === null ? ABSENT_VERSION : undefined;
}

/** Orders the versions of one key. Only linearizable operations prove when a version existed. */
export class VersionOrder {
  /** The earliest moment by which a version certainly existed. */
  readonly #existedBy = new Map<string, number>();
  /** The moment before which a version certainly did not exist. */
  readonly #createdAfter = new Map<string, number>();
  /**
   * Versions form a tree in which a compare-and-set creates a child of the version that it replaced. This stores each
   * version's depth-first entry and exit number, so that ancestry can be tested in constant time.
   */
  readonly #dfsIntervals = new Map<string, { readonly from: number; to: number }>();

  constructor(operations: readonly Operation[]) {
    const parents = new Map<string, string>();
    for (const operation of operations) {
      const version = versionSeen(operation);
      if (version === undefined || version === ABSENT_VERSION) continue;
      if (isLinearizable(operation))
        this.#existedBy.set(version, Math.min(operation.end, this.#existedBy.get(version) ?? Infinity));
      if (!isAcknowledged(operation)) continue;
      this.#createdAfter.set(version, Math.min(operation.start, this.#createdAfter.get(version) ?? Infinity));
      if (operation.expect !== undefined && operation.expect !== 'absent') parents.set(version, operation.expect);
    }
    this.#assignDfsIntervals(parents);
  }

  /** Returns the time by which a version certainly existed, or Infinity if no linearizable operation saw it. */
  existedBy(version: string): number {
    return this.#existedBy.get(version) ?? Infinity;
  }

  /**
   * Returns whether `version` existed before the write of `than` began, or is its ancestor through conditional writes.
   */
  isOlder(version: string, than: string): boolean {
    if (version === than) return false;
    if (this.existedBy(version) < (this.#createdAfter.get(than) ?? -Infinity)) return true;
    const [outer, inner] = [this.#dfsIntervals.get(version), this.#dfsIntervals.get(than)];
    return outer !== undefined && inner !== undefined && outer.from < inner.from && inner.to <= outer.to;
  }

  /**
   * Assigns depth-first entry and exit numbers to the version tree. Skips cycles; the linearizability checker reports
   * them.
   */
  #assignDfsIntervals(parents: ReadonlyMap<string, string>): void {
    const children = new Map<string, string[]>();
    for (const [child, parent] of parents) children.set(parent, [...(children.get(parent) ?? []), child]);
    let moment = 0;
    const open = [...children.keys()].filter((version) => !parents.has(version));
    for (let version = open.at(-1); version !== undefined; version = open.at(-1)) {
      const span = this.#dfsIntervals.get(version);
      if (span === undefined) {
        this.#dfsIntervals.set(version, { from: moment, to: Infinity });
        moment += 1;
        open.push(...(children.get(version) ?? []));
      } else {
        open.pop();
        if (span.to === Infinity) span.to = moment;
      }
    }
  }
}
