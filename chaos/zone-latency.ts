/** Parses the simulated round-trip times between zones, such as `60ms,eu:us=80ms`. */
import { invalidArgument, type FulcrumError } from '../src/core/errors.js';

/** Returns the round-trip time between two zones in milliseconds: 0 within a zone, or without one. */
type RoundTripLookup = (one: string | undefined, other: string | undefined) => number;

/** The setting that leaves every pair of zones at its typical round-trip time. */
export const TYPICAL_LATENCY_SETTING = 'typical';

/** Round numbers for links between continents, keyed by {@link pairKey}. */
const TYPICAL_ROUND_TRIP_MS: ReadonlyMap<string, number> = new Map([
  ['eu:us', 80],
  ['ap:us', 120],
  ['ap:eu', 180],
]);
const FALLBACK_ROUND_TRIP_MS = 60;
/**
 * The longest allowed round trip between zones. A write takes several round trips, so with a longer one it would exceed
 * the default timeouts.
 */
const ROUND_TRIP_MS_MAX = 500;
const EVERY_PAIR = 'the default';
const ENTRY_PATTERN = /^(?:([\w-]+):([\w-]+)=)?(?:0|(\d+(?:\.\d+)?)(ms|s))$/;

/**
 * Parses entries separated by commas or spaces: `eu:us=80ms` for one pair, and `60ms` or `typical` for all others.
 *
 * @param zones - The zones that the setting may name. Default: any.
 * @throws INVALID_ARGUMENT if the setting is malformed.
 */
export function parseZoneLatency(setting: string, zones?: readonly string[]): RoundTripLookup {
  if (typeof setting !== 'string') throw invalidLatencyError(setting, 'it must be a string');
  if (zones?.length === 0) {
    throw invalidArgument('Latency between zones needs a cluster with zones. Set zones too, such as eu, us and ap.');
  }
  const entries = setting.match(/[^\s,]+/g) ?? [];
  if (entries.length === 0) throw invalidLatencyError(setting, 'it is empty');
  const times = new Map<string, number | undefined>();
  for (const entry of entries) {
    const [key, ms] = entry === TYPICAL_LATENCY_SETTING ? [EVERY_PAIR, undefined] : parseEntry(entry, zones);
    if (times.has(key)) throw invalidLatencyError(setting, `it sets ${key} twice`);
    times.set(key, ms);
  }
  return (one, other) => {
    if (one === undefined || other === undefined || one === other) return 0;
    const key = pairKey(one, other);
    return times.get(key) ?? times.get(EVERY_PAIR) ?? TYPICAL_ROUND_TRIP_MS.get(key) ?? FALLBACK_ROUND_TRIP_MS;
  };
}

function parseEntry(entry: string, zones: readonly string[] | undefined): [key: string, ms: number] {
  const match = ENTRY_PATTERN.exec(entry);
  if (match === null) throw invalidLatencyError(entry, 'expected TIME or ZONE:ZONE=TIME, with a unit and no spaces');
  const [, one, other, amount = '0', unit] = match;
  const ms = Math.round(Number(amount) * (unit === 's' ? 1_000 : 1));
  if (ms > ROUND_TRIP_MS_MAX) throw invalidLatencyError(entry, `a round trip can take at most ${ROUND_TRIP_MS_MAX}ms`);
  if (one === undefined || other === undefined) return [EVERY_PAIR, ms];
  if (one === other) throw invalidLatencyError(entry, 'the two zones must differ');
  const unknown = [one, other].find((zone) => zones?.includes(zone) === false);
  if (unknown !== undefined) throw invalidLatencyError(entry, `there is no zone ${unknown}, only ${zones!.join(', ')}`);
  return [pairKey(one, other), ms];
}

function pairKey(one: string, other: string): string {
  return [one, other].sort().join(':');
}

function invalidLatencyError(setting: unknown, why: string): FulcrumError {
  const examples = `"${TYPICAL_LATENCY_SETTING}", "60ms" or "60ms,eu:us=80ms"`;
  return invalidArgument(`${JSON.stringify(setting)} is not a valid zone latency: ${why}. Examples: ${examples}`);
}
