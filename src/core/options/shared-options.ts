/**
 * One options object may be passed to several data calls. A call ignores an option of the others only if the option
 * cannot have been meant for it, or if the call already does what the option asks for.
 */

type Options = Readonly<Record<string, unknown>>;

/** Returns the risk and the remedy, or undefined if `call` can ignore the option. */
type Rule = (call: string, value: unknown, options: Options) => string | undefined;

const KEY_READS = ['get', 'getMany', 'nearCache.get', 'resolve', 'snapshot', 'resolveTransaction'];
const READS = [...KEY_READS, 'scan', 'page', 'scanKeys', 'pageKeys', 'count', 'watch'];
const COMMITS = ['transaction', 'commit'];
const BUFFERED_WRITES = ['put in a transaction', 'increment in a transaction', 'delete in a transaction'];
const KEY_WRITES = ['put', 'putMany', 'create', 'compareAndSet', 'delete', 'deleteMany', 'update', 'increment', 'lock'];
const DATA_CALLS = new Set([...READS, ...COMMITS, ...BUFFERED_WRITES, ...KEY_WRITES]);

const harmless: Rule = () => undefined;
const rangeRisk: Rule = (_, value) =>
  value === false || value === null ? undefined : 'it would have no effect. Remove it';
const lockWaitRisk: Rule = (call, _, { waitMs }) =>
  call === 'lock' && waitMs === undefined ? 'the wait would have no limit. Set waitMs' : undefined;

const RULES = new Map<string, Rule>(
  Object.entries<Rule>({
    allowStale: harmless,
    allSettled: harmless,
    level: (call, value) =>
      call === 'resolve' || value === 'ONE' || value === 'QUORUM' ? undefined : 'only a majority would be asked',
    timeoutMs: (call, value, options) =>
      call === 'watch'
        ? 'the watch would not end. Pass signal: AbortSignal.timeout(ms)'
        : lockWaitRisk(call, value, options),
    signal: () => 'it would not cancel the commit. Pass it to commit or transaction',
    attempts: lockWaitRisk,
    waitMs: (_, __, { timeoutMs }) =>
      timeoutMs === undefined ? 'only lock waits for a key. Set timeoutMs' : undefined,
    knownVersion: knownVersionRisk,
    expect: expectRisk,
    opId: opIdRisk,
    ttlMs: (call) => (COMMITS.includes(call) ? 'the values would not expire. Set ttlMs on each put' : undefined),
    maxAgeMs: maxAgeRisk,
    keepExpiry: keepExpiryRisk,
    prefix: rangeRisk,
    from: rangeRisk,
    to: rangeRisk,
    limit: rangeRisk,
    cursor: rangeRisk,
    offset: (call, value, options) => (value === 0 ? undefined : rangeRisk(call, value, options)),
    reverse: (call, value, options) => (call === 'count' ? undefined : rangeRisk(call, value, options)),
    snapshot: (call, value) =>
      call === 'snapshot' || value === false ? undefined : 'client.snapshot reads several keys at one instant',
  }),
);

/** Whether `call` is an SDK read or write method and `name` is an option of any such method. */
export function isSharedOption(call: string, name: string): boolean {
  return RULES.has(name) && DATA_CALLS.has(call);
}

/** Returns the risk and the remedy if `call` must not ignore `name`, a shared option that it does not support. */
export function riskOfIgnoring(call: string, name: string, options: Options): string | undefined {
  const value = options[name];
  // An undefined `expect` may be the version of a key that was never written.
  return value === undefined && name !== 'expect' ? undefined : RULES.get(name)!(call, value, options);
}

function knownVersionRisk(call: string, _: unknown, { expect }: Options): string | undefined {
  if (call === 'watch') return 'earlier changes would be missed. Pass a cursor, or snapshot: true';
  return READS.includes(call) || expect !== undefined ? undefined : 'it is not a condition. Use expect';
}

function expectRisk(call: string, value: unknown): string | undefined {
  if (READS.includes(call) || (call === 'create' && (value === 'absent' || value === undefined))) return undefined;
  const remedy = KEY_WRITES.includes(call) ? 'Use compareAndSet' : 'Use atomic().check, or read the key with tx.get';
  return batchRisk(call, 'expect') ?? `the condition would not be checked. ${remedy}`;
}

function opIdRisk(call: string): string | undefined {
  if (READS.includes(call)) return undefined;
  const remedy = BUFFERED_WRITES.includes(call) ? 'Pass opId to commit or transaction' : 'Use one put per opId';
  return batchRisk(call, 'opId') ?? `a repeated call would be applied again. ${remedy}`;
}

function batchRisk(call: string, name: string): string | undefined {
  if (call === 'putMany') return `the option applies to a single write. Set ${name} on each entry`;
  if (call === 'deleteMany') return 'the option applies to a single write. Use delete, or atomic for several keys';
  return undefined;
}

function maxAgeRisk(call: string, _: unknown, { ttlMs }: Options): string | undefined {
  const storesValue = !READS.includes(call) && !call.startsWith('delete');
  return storesValue && ttlMs === undefined ? 'it does not set an expiry. Use ttlMs' : undefined;
}

function keepExpiryRisk(call: string, value: unknown, { ttlMs }: Options): string | undefined {
  const keeps = value === true;
  if (call === 'update')
    return keeps === (ttlMs === undefined) ? undefined : 'an update keeps the expiry unless ttlMs is set';
  if (call.startsWith('increment')) return keeps ? undefined : 'an existing counter always keeps its expiry';
  if (!keeps) return undefined;
  if (COMMITS.includes(call)) return 'the expiry would be lost. Set keepExpiry on each put';
  return call === 'put' || call === 'putMany' ? 'the expiry would be lost. Use update or compareAndSet' : undefined;
}
