/**
 * One options object may be passed to several data calls. Each call ignores the options of the others, if that is safe.
 */

type Options = Readonly<Record<string, unknown>>;

const READ_CALL_NAMES = new Set([
  'get',
  'getMany',
  'nearCache.get',
  'resolve',
  'scan',
  'page',
  'scanKeys',
  'pageKeys',
  'count',
  'watch',
]);
const WRITE_CALL_NAMES = new Set([
  'put',
  'putMany',
  'create',
  'compareAndSet',
  'delete',
  'deleteMany',
  'update',
  'increment',
  'lock',
]);
const TRANSACTION_WRITES = new Set(['transaction', 'commit', 'put in a transaction', 'increment in a transaction']);
const TRANSACTION_CALLS = new Set([...TRANSACTION_WRITES, 'snapshot', 'resolveTransaction']);
const TRANSACTION_RISKS: Readonly<Record<string, string>> = {
  expect: 'the condition would not be checked. Use atomic().check, or read the key with tx.get',
  opId: 'a repeated call would be applied again. Pass opId to commit or transaction',
  ttlMs: 'the values would not expire. Set ttlMs on each put',
  keepExpiry: 'the expiry would be lost. Set keepExpiry on each put',
};

const DATA_CALL_OPTIONS = new Set([
  ...['level', 'timeoutMs', 'signal', 'allowStale', 'knownVersion', 'maxAgeMs', 'allSettled'],
  ...['opId', 'ttlMs', 'expect', 'keepExpiry', 'attempts', 'waitMs'],
  ...['prefix', 'from', 'to', 'reverse', 'limit', 'cursor', 'offset', 'snapshot'],
]);

/** Whether `call` is an SDK read or write method and `name` is an option of any such method. */
export function isSharedOption(call: string, name: string): boolean {
  return (
    DATA_CALL_OPTIONS.has(name) &&
    (READ_CALL_NAMES.has(call) || WRITE_CALL_NAMES.has(call) || TRANSACTION_CALLS.has(call))
  );
}

/** Returns the risk and the remedy if `call` must not ignore `name`, an option that it does not support. */
export function riskOfIgnoring(call: string, name: string, options: Options): string | undefined {
  const value = options[name];
  if (isRedundant(call, name, value) || READ_CALL_NAMES.has(call)) return undefined;
  if (!TRANSACTION_CALLS.has(call)) return riskForWrite(call, name, options);
  return TRANSACTION_WRITES.has(call) && value !== false ? TRANSACTION_RISKS[name] : undefined;
}

function riskForWrite(call: string, name: string, options: Options): string | undefined {
  const value = options[name];
  if (name === 'expect' || name === 'opId') return riskOfUnguardedWrite(call, name);
  if (name === 'keepExpiry' && value !== false && (call === 'put' || call === 'putMany')) {
    return 'the expiry would be lost. Use update or compareAndSet';
  }
  if (name === 'timeoutMs' && options['waitMs'] === undefined) return 'the wait would have no limit. Set waitMs';
  return undefined;
}

function riskOfUnguardedWrite(call: string, name: 'expect' | 'opId'): string {
  if (call === 'putMany') return `the option applies to a single write. Set ${name} on each entry`;
  if (call === 'deleteMany') return 'the option applies to a single write. Use delete, or atomic for several keys';
  return name === 'expect'
    ? 'the condition would not be checked. Use compareAndSet'
    : 'a repeated call would be applied again. Use one put per opId';
}

/** Returns the warning for an option that `call` ignores, or undefined if the option asks for nothing. */
export function ignoredOptionWarning(call: string, name: string, value: unknown): string | undefined {
  if (isRedundant(call, name, value)) return undefined;
  return `${call} ignores the option "${name}", which belongs to other calls. Remove it from the options of ${call}.`;
}

function isRedundant(call: string, name: string, value: unknown): boolean {
  if (name === 'keepExpiry' && value === true && call === 'increment in a transaction') return true;
  if (name === 'level' && value === 'QUORUM' && TRANSACTION_CALLS.has(call)) return true;
  return value === undefined || (call === 'create' && name === 'expect' && value === 'absent');
}
