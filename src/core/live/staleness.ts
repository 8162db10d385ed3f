/**
 * Detects stale reads: reads that miss a write acknowledged before they started. Writes are ordered by the ballots that
 * created them, and asynchronous writes by their operation times.
 */
import type { AcknowledgedWrite } from './acknowledged-writes.js';
import { isEarlierBallot, type BallotOrderFields, type Micros } from '../register/ballot.js';
import { ATTEMPT_TIMEOUT_MS, TOTAL_TIMEOUT_MS } from '../defaults.js';
import { majority } from '../level.js';
import { sameVersion, type Version } from '../register/version.js';

/** The version that a read returned. */
export interface HeldVersion {
  /** The accepted ballot or, if that is unknown, the ballot that created the version. */
  readonly accepted: BallotOrderFields;
  readonly version: Version;
  /** When the latest write was requested. Default: the version's time, which an owner's later writes do not advance. */
  readonly writtenAt?: Micros | undefined;
  /** True if the value comes from a last-writer-wins write, whose ballot is its timestamp. */
  readonly lww: boolean;
  /** True if the key was deleted, has expired or was never written. */
  readonly isAbsent: boolean;
}

/** The evidence against which a read is checked for staleness. */
export interface StalenessEvidence {
  /** The number of replicas of the key. */
  readonly replicas: number;
  /** When the read began. */
  readonly begunAt: Micros;
  /** The writes acknowledged by the reachable coordinators. */
  readonly acknowledged: readonly AcknowledgedWrite[];
  /** The versions on the replicas that replied. */
  readonly held: readonly HeldVersion[];
}

export interface Staleness {
  /** The number of missed writes. A lower bound, because only the last few writes per key are recorded. */
  readonly versions: number;
  /** Milliseconds since the first missed write was acknowledged; 0 if unknown. */
  readonly ms: number;
}

/** A write older than this counts as completed even if no coordinator has a record of acknowledging it. */
const IN_FLIGHT_MICROS = ATTEMPT_TIMEOUT_MS * 1_000;
/** How long a consensus write may be in flight. Under contention, such a write can take several attempts. */
const CONSENSUS_IN_FLIGHT_MICROS = TOTAL_TIMEOUT_MS * 1_000;

/** Returns how far behind the read is, or undefined if it is not stale. */
export function stalenessOf(answer: HeldVersion, known: StalenessEvidence): Staleness | undefined {
  const { begunAt, acknowledged, held } = known;
  const newest = newestOf([answer, ...held]);
  const missed = acknowledged.filter(({ version, at }) => at <= begunAt && lacks(answer, version));
  const isUnfinished = ({ version, at }: AcknowledgedWrite): boolean =>
    begunAt - at < CONSENSUS_IN_FLIGHT_MICROS && version.sub === 0 && lacks(newest, version);
  // The read is current if the newest replica has the same version, or if neither has a value.
  const isNewest = sameVersion(newest.version, answer.version) || (newest.isAbsent && answer.isAbsent);
  if (isNewest && !missed.some(isUnfinished)) return undefined;
  if (missed.length > 0)
    return {
      versions: missed.length,
      ms: msSince(
        missed.map(({ at }) => at),
        begunAt,
      ),
    };
  const later = held.filter(
    (one) => isEarlierBallot(answer.accepted, one.accepted) && !sameVersion(one.version, answer.version),
  );
  const isChosen = later.length >= majority(known.replicas);
  const certain = later.filter((one) => (isChosen || one.lww) && completedBeforeRead(one, known));
  if (certain.length === 0) return undefined;
  return {
    versions: 1,
    ms: msSince(
      certain.filter(({ lww }) => lww).map(({ version }) => version.time),
      begunAt,
    ),
  };
}

/** An owner applies an asynchronous write under a ballot that is older than its version (docs/protocol.md rule 33). */
function lacks({ accepted, version: held, writtenAt = held.time }: HeldVersion, version: Version): boolean {
  if (!isEarlierBallot(accepted, version) || sameVersion(held, version)) return false;
  return version.sub > 0 || accepted.sub === 0 || writtenAt < version.time;
}

/**
 * Whether the write of this version counts as completed before the read began. Replicas are queried after the read, so
 * a version that they hold may come from a concurrent write.
 */
function completedBeforeRead(
  { version, lww, writtenAt = 0 }: HeldVersion,
  { begunAt, acknowledged }: StalenessEvidence,
): boolean {
  if (acknowledged.some((write) => write.at > begunAt && sameVersion(write.version, version))) return false;
  return Math.max(version.time, writtenAt) <= begunAt - (lww ? IN_FLIGHT_MICROS : CONSENSUS_IN_FLIGHT_MICROS);
}

export function newestOf<H extends HeldVersion>(held: readonly H[]): H {
  return held.reduce((best, one) => (isEarlierBallot(best.accepted, one.accepted) ? one : best));
}

function msSince(times: readonly Micros[], now: Micros): number {
  return times.length === 0 ? 0 : Math.max(0, now - Math.min(...times)) / 1_000;
}
