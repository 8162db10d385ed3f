/** An independent reference checker that decides one key's linearizability by trying every order. */
import type { Operation } from '../../../chaos/checkers/operation.js';

interface Held {
  readonly value: string | null;
  /** Index of the mutation that wrote the value, or -1 for the initial state and after expiry. */
  readonly by: number;
  readonly expires?: boolean;
}

const ABSENT: Held = { value: null, by: -1 };
/** The sums to try for an increment whose amount was not recorded. They cover the values of the generated histories. */
const ANY_SUM = Array.from({ length: 24 }, (_, at) => at - 8);

/**
 * Maps each version to the write that is assumed to have created it. An entry with the key `not VERSION WRITER` records
 * the assumption that this write did not create this version.
 */
type Versions = ReadonlyMap<string, number>;

interface Next {
  readonly held: Held;
  readonly versions: Versions;
}

/** Returns whether one key's operations are linearizable. Supports only a few operations, each with a distinct id. */
export function bruteForce(operations: readonly Operation[], versioned: boolean): boolean {
  const judged = operations.filter((one) => isBinding(one) || isOptional(one));
  return new BruteForce(operations, versioned).extend(judged, ABSENT, new Map());
}

class BruteForce {
  readonly #acknowledged = new Map<string, number>();
  readonly #shown = new Map<string, string | null>();
  /** Versions that appear in the history only as the expected version of a successful conditional write. */
  readonly #met = new Set<string>();

  constructor(
    operations: readonly Operation[],
    private readonly versioned: boolean,
  ) {
    for (const { kind, outcome, version, value, index } of operations) {
      if (outcome !== 'ok' || version === undefined) continue;
      if (kind !== 'get') this.#acknowledged.set(version, index);
      else if (value !== undefined) this.#shown.set(version, value);
    }
    for (const one of operations) {
      const { kind, outcome, expect } = one;
      if (!isBinding(one) || outcome !== 'ok' || kind === 'get' || expect === undefined || expect === 'absent')
        continue;
      if (!this.#acknowledged.has(expect) && !this.#shown.has(expect)) this.#met.add(expect);
    }
  }

  extend(left: readonly Operation[], held: Held, versions: Versions): boolean {
    if (!left.some(isBinding)) return true;
    if (held.expires === true && this.extend(left, ABSENT, versions)) return true;
    return left.some((one) => {
      if (left.some((other) => isBinding(other) && other.end < one.start)) return false;
      const rest = left.filter((other) => other !== one);
      return this.#outcomes(one, held, versions).some((next) => this.extend(rest, next.held, next.versions));
    });
  }

  #outcomes(one: Operation, held: Held, versions: Versions): Next[] {
    if (one.kind === 'get') {
      if (one.value !== held.value) return [];
      return this.#matched(one.version, held, versions).map((known) => ({ held, versions: known }));
    }
    if (isAddition(one)) return this.#added(one, held, versions);
    const conditions = this.#condition(one, held, versions);
    if (one.outcome === 'fail') return this.#failed(one, held, versions, conditions.fails);
    const unlike = one.existed !== undefined && one.existed !== (held.value !== null);
    if (isBinding(one) && !hasCondition(one) && unlike) return [];
    const written: Held = { value: one.kind === 'delete' ? null : one.value!, by: one.index, expires: one.ttlMs > 0 };
    return conditions.holds.map((known) => ({ held: written, versions: known }));
  }

  #added(one: Operation, held: Held, versions: Versions): Next[] {
    const { by, min = -Infinity, max = Infinity } = one;
    const before = held.value === null ? 0 : Number(/^\(?(-?\d+)\)?$/.exec(held.value)?.[1]);
    if (Number.isNaN(before)) return [];
    const sums = (by === undefined ? ANY_SUM : [before + by]).filter((sum) => sum >= min && sum <= max);
    if (one.outcome === 'fail') return sums.length > 0 ? [] : this.#failed(one, held, versions, [versions]);
    const expires = held.value === null ? one.ttlMs > 0 : held.expires;
    return sums
      .map((sum) => ({ held: { value: `(${sum})`, by: one.index, expires }, versions }))
      .filter((next) => one.value === undefined || one.value === next.held.value);
  }

  #failed(one: Operation, held: Held, versions: Versions, fails: readonly Versions[]): Next[] {
    const found = one.version;
    if (found === undefined || !this.#isKnown(found)) {
      return fails.map((decided) => ({ held, versions: decided }));
    }
    const wantedAbsent = one.expect === 'absent' || one.kind === 'create';
    if (wantedAbsent ? held.value === null : one.expect === found) return [];
    return this.#exactly(found, held, versions).map((known) => ({ held, versions: known }));
  }

  #condition(one: Operation, held: Held, versions: Versions): { holds: Versions[]; fails: Versions[] } {
    const when = (holds: boolean): { holds: Versions[]; fails: Versions[] } =>
      holds ? { holds: [versions], fails: [] } : { holds: [], fails: [versions] };
    if (one.kind === 'create' || one.expect === 'absent' || one.expectValue === null) return when(held.value === null);
    if (one.expectValue !== undefined) return when(held.value === one.expectValue);
    if (one.expect === undefined) return when(true);
    if (!this.#isKnown(one.expect)) return { holds: [versions], fails: [versions] };
    const holds = this.#exactly(one.expect, held, versions);
    const owner = this.#acknowledged.get(one.expect) ?? versions.get(one.expect);
    if (owner === held.by) return { holds, fails: [] };
    return { holds, fails: [new Map(versions).set(excluded(one.expect, held), held.by)] };
  }

  /** Returns each assumption about which write created which version that would give the current value this version. */
  #matched(version: string | undefined, held: Held, versions: Versions): Versions[] {
    if (!this.versioned || version === undefined) return [versions];
    return this.#exactly(version, held, versions);
  }

  #isKnown(version: string): boolean {
    return this.#acknowledged.has(version) || this.#shown.has(version) || this.#met.has(version);
  }

  #exactly(version: string, held: Held, versions: Versions): Versions[] {
    const owner = this.#acknowledged.get(version) ?? versions.get(version);
    if (owner !== undefined) return owner === held.by ? [versions] : [];
    const made = [...versions].filter(([name]) => !name.startsWith('not ')).map(([, by]) => by);
    const taken = [...this.#acknowledged.values(), ...made].includes(held.by);
    if (held.by === -1 || taken || versions.has(excluded(version, held))) return [];
    const value = this.#shown.get(version);
    return value !== undefined && value !== held.value ? [] : [new Map(versions).set(version, held.by)];
  }
}

function excluded(version: string, { by }: Held): string {
  return `not ${version} ${by}`;
}

function isBinding(one: Operation): boolean {
  return one.receipt?.guarantee === 'linearizable' && (one.outcome === 'ok' || one.code === 'CONDITION_FAILED');
}

function isAddition({ kind, by, value }: Operation): boolean {
  return kind === 'put' && (by !== undefined || value === undefined);
}

function hasCondition({ kind, expect, expectValue }: Operation): boolean {
  return kind === 'create' || expect !== undefined || expectValue !== undefined;
}

function isOptional(one: Operation): boolean {
  return one.kind !== 'get' && !isBinding(one) && one.outcome !== 'fail';
}
