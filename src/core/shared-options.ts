/** One options object may be passed to several data calls. Each call ignores the options of the others, if that is safe. */

type Options = Readonly<Record<string, unknown>>;

const READS = new Set(['get', 'getMany', 'nearCache.get', 'resolve', 'scan', 'page', 'watch']);
const WRITES = new Set(['put', 'putMany', 'create', 'compareAndSet', 'delete', 'update', 'increment', 'lock']);

const DATA_CALL_OPTIONS = new Set([
  ...['level', 'timeoutMs', 'signal', 'allowStale', 'knownVersion', 'maxAgeMs'],
  ...['opId', 'ttlMs', 'expect', 'keepExpiry', 'attempts', 'waitMs'],
  ...['prefix', 'from', 'to', 'reverse', 'limit', 'cursor', 'offset', 'snapshot'],
]);

/** Whether `call` is an SDK read or write method and `name` is an option of any such method. */
export function isSharedOption(call: string, name: string): boolean {
  return DATA_CALL_OPTIONS.has(name) && (READS.has(call) || WRITES.has(call));
}

/** Returns the risk and the remedy if `call` must not ignore `name`, an option that it does not support. */
export function riskOfIgnoring(call: string, name: string, options: Options): string | undefined {
  const value = options[name];
  if (isRedundant(call, name, value) || READS.has(call)) return undefined;
  if (call === 'putMany' && (name === 'expect' || name === 'opId')) {
    return `the option applies to a single write. Set ${name} on each entry`;
  }
  if (name === 'expect') return 'the condition would not be checked. Use compareAndSet';
  if (name === 'opId') return 'a repeated call would be applied again. Use one put per opId';
  if (name === 'keepExpiry' && value !== false && (call === 'put' || call === 'putMany')) {
    return 'the expiry would be lost. Use update or compareAndSet';
  }
  if (name === 'timeoutMs' && options['waitMs'] === undefined) return 'the wait would have no limit. Set waitMs';
  return undefined;
}

/** Returns the warning for an option that `call` ignores, or undefined if the option asks for nothing. */
export function ignoredOptionWarning(call: string, name: string, value: unknown): string | undefined {
  if (isRedundant(call, name, value)) return undefined;
  return `${call} ignores the option "${name}", which belongs to other calls. Remove it from the options of ${call}.`;
}

function isRedundant(call: string, name: string, value: unknown): boolean {
  return value === undefined || (call === 'create' && name === 'expect' && value === 'absent');
}
