/**
 * Converts the register logs of Jepsen's etcd and Knossos tests into a single-key history without versions.
 *
 *     INFO  jepsen.util - 0	:invoke	:cas	[3 1]
 *     INFO  jepsen.util - 0	:fail	:cas	[3 1]
 *     INFO  jepsen.util - 4	:info	:write	:timed-out
 *
 * As in Porcupine, a failed compare-and-set with operands means that the register held another value. A failure with a
 * reason such as `:timed-out` does not constrain the register. `:info` is an unknown outcome.
 */
import { invalidArgument } from '../src/core/errors.js';
import { linesIn, type EventType, type HistoryEvent, type HistoryKind } from './history.js';

const REGISTER_KEY = 'register';
const LOG_LINE_PATTERN = /^INFO\s+jepsen\.util\s+-\s+(\S+)\s+:(invoke|ok|fail|info)\s+:(read|write|cas)\s+(.*)$/s;
const LINEARIZABLE = { receipt: { guarantee: 'linearizable' } } as const;

/** Parses a Jepsen log, skipping nemesis and other unrelated lines. Throws INVALID_ARGUMENT for malformed operands. */
export function parseJepsenRegisterLog(text: string | Iterable<string>): HistoryEvent[] {
  return [...linesIn(text)].flatMap((line, at): HistoryEvent[] => {
    const match = LOG_LINE_PATTERN.exec(line.trim());
    if (match === null) return [];
    const [, process, word, operation, operands] = match as unknown as [string, string, string, string, string];
    const kind: HistoryKind = operation === 'read' ? 'get' : operation === 'write' ? 'put' : 'cas';
    const type: EventType = word === 'info' ? 'unknown' : (word as EventType);
    const base = { type, process, time: at, key: REGISTER_KEY, kind };
    if (operands.startsWith(':')) return [{ ...base, code: operands.slice(1) }];
    return [{ ...base, ...fieldsOf(kind, type, operands, at + 1) }];
  });
}

function fieldsOf(kind: HistoryKind, type: EventType, operands: string, line: number): Partial<HistoryEvent> {
  const values = operands
    .replace(/^\[|\]$/g, '')
    .split(/[\s,]+/)
    .map((word) => (word === 'nil' ? null : word));
  if (values.length !== (kind === 'cas' ? 2 : 1) || values.includes('')) {
    throw invalidArgument(`line ${line} of the log: cannot read the operands ${operands}`);
  }
  const resultFields =
    type === 'ok'
      ? LINEARIZABLE
      : type === 'fail' && kind === 'cas'
        ? { ...LINEARIZABLE, code: 'CONDITION_FAILED' }
        : {};
  if (kind === 'cas') return { expectValue: values[0]!, value: values[1]!, ...resultFields };
  return kind === 'get' && type !== 'ok' ? resultFields : { value: values[0]!, ...resultFields };
}
