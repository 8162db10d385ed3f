/** Every error of the CQL native protocol that can end a statement, and the code that the SDK must report for it. */
import type { ErrorCode } from '../../../src/core/errors.js';

export interface ProtocolError {
  readonly name: string;
  readonly code: number;
  /** The rest of the message under the driver's names, in the order of protocol version 4. */
  readonly fields?: Readonly<Record<string, number | string | readonly string[]>>;
  readonly read: ErrorCode;
  readonly write: ErrorCode;
  /** Set if a lightweight transaction differs from a plain write. */
  readonly transaction?: ErrorCode;
}

const [QUORUM, SERIAL, LOCAL_SERIAL] = [4, 8, 9];
const SHORT = { required: 2, alive: 1 };
const LATE = { consistencies: QUORUM, received: 1, blockFor: 2 };

const always = (code: ErrorCode) => ({ read: code, write: code });
const unknownAfter = (read: ErrorCode) => ({ read, write: 'OUTCOME_UNKNOWN' }) as const;

export const PROTOCOL_ERRORS: readonly ProtocolError[] = [
  { name: 'Server_error', code: 0x0000, ...unknownAfter('UNAVAILABLE') },
  { name: 'Protocol_error', code: 0x000a, ...unknownAfter('UNAVAILABLE') },
  { name: 'Authentication_error', code: 0x0100, ...always('UNAUTHENTICATED') },
  {
    name: 'Unavailable at QUORUM',
    code: 0x1000,
    fields: { consistencies: QUORUM, ...SHORT },
    ...always('UNAVAILABLE'),
    transaction: 'OUTCOME_UNKNOWN',
  },
  {
    name: 'Unavailable at SERIAL',
    code: 0x1000,
    fields: { consistencies: SERIAL, ...SHORT },
    ...always('UNAVAILABLE'),
  },
  {
    name: 'Unavailable at LOCAL_SERIAL',
    code: 0x1000,
    fields: { consistencies: LOCAL_SERIAL, ...SHORT },
    ...always('UNAVAILABLE'),
  },
  { name: 'Overloaded', code: 0x1001, ...unknownAfter('OVERLOADED') },
  { name: 'Is_bootstrapping', code: 0x1002, ...always('UNAVAILABLE') },
  { name: 'Truncate_error', code: 0x1003, ...unknownAfter('UNAVAILABLE') },
  { name: 'Write_timeout', code: 0x1100, fields: { ...LATE, writeType: 'CAS' }, ...unknownAfter('TIMEOUT') },
  { name: 'Read_timeout', code: 0x1200, fields: { ...LATE, isDataPresent: 0 }, ...unknownAfter('TIMEOUT') },
  {
    name: 'Read_failure',
    code: 0x1300,
    fields: { ...LATE, failures: 1, isDataPresent: 0 },
    ...unknownAfter('UNAVAILABLE'),
  },
  {
    name: 'Function_failure',
    code: 0x1400,
    fields: { keyspace: 'system', functionName: 'now', argTypes: [] },
    ...unknownAfter('UNAVAILABLE'),
  },
  {
    name: 'Write_failure',
    code: 0x1500,
    fields: { ...LATE, failures: 1, writeType: 'SIMPLE' },
    ...unknownAfter('UNAVAILABLE'),
  },
  { name: 'CDC_write_failure', code: 0x1600, ...unknownAfter('UNAVAILABLE') },
  { name: 'CAS_write_unknown', code: 0x1700, fields: LATE, ...unknownAfter('UNAVAILABLE') },
  { name: 'Syntax_error', code: 0x2000, ...always('INVALID_ARGUMENT') },
  { name: 'Unauthorized', code: 0x2100, ...always('PERMISSION_DENIED') },
  { name: 'Invalid', code: 0x2200, ...always('INVALID_ARGUMENT') },
  { name: 'Config_error', code: 0x2300, ...always('INVALID_ARGUMENT') },
  { name: 'Already_exists', code: 0x2400, fields: { keyspace: 'shop', table: '' }, ...always('INVALID_ARGUMENT') },
  { name: 'a code that is not in the protocol', code: 0x7777, ...unknownAfter('UNAVAILABLE') },
];
