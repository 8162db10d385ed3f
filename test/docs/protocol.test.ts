/** Checks the protocol's table of shared and safety values against the constants in the code. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import {
  BALLOT_LAG_MAX_MS,
  CLOCK_BOUND_MS,
  FOLDER_STAMP_PERIOD_MS,
  HINT_LIFETIME_MS,
  IDEMPOTENCY_LIFETIME_MS,
  OPERATION_LIFETIME_MS,
  TOMBSTONE_GRACE_MS,
  VIRTUAL_NODES,
} from '../../src/core/defaults.js';
import { HASH_BUCKET_COUNT } from '../../src/core/placement/placement-table.js';
import { PRIORITY_HOLD_MS } from '../../src/core/register/intent.js';
import { BALLOT_STEP_MAX_MICROS } from '../../src/core/register/register.js';
import { RETAINED_BYTES_MAX } from '../../src/core/register/retained-outcomes.js';
import { SLOT_COUNT } from '../../src/core/transaction/slot.js';
import { CHECKOUT } from './code-blocks.js';

/** The value of each row, in milliseconds, bytes or items. */
const VALUES = {
  'D, maximum clock skew': CLOCK_BOUND_MS,
  'L, maximum ballot lag': BALLOT_LAG_MAX_MS,
  'G, tombstone grace period': TOMBSTONE_GRACE_MS,
  'Hint lifetime': HINT_LIFETIME_MS,
  'Operation lifetime': OPERATION_LIFETIME_MS,
  'Idempotency key lifetime': IDEMPOTENCY_LIFETIME_MS,
  'Stamp renewal period': FOLDER_STAMP_PERIOD_MS,
  'Ballot step': BALLOT_STEP_MAX_MICROS / 1_000,
  'Retained outcomes per key': RETAINED_BYTES_MAX,
  'Hold time with priority': PRIORITY_HOLD_MS,
  'Ring points per node': VIRTUAL_NODES,
  'Hash buckets': HASH_BUCKET_COUNT,
  'Commit slots': SLOT_COUNT,
};

/** The rows whose values the code does not export. */
const UNEXPORTED = new Set([
  'Tolerated clock lag',
  'Age of a replaceable ID',
  'W, wait for a silent peer',
  'Incarnation, range digest',
]);

const UNITS: Readonly<Record<string, number>> = { '': 1, ms: 1, s: 1_000, h: 3_600_000, KiB: 1024 };
const ROW = /^\| (.+?) +\| \[?([\d,]+) ?(\w*)/gm;

test("the protocol's shared and safety values are those of the code", (t) => {
  const sections = readFileSync(`${CHECKOUT}docs/protocol.md`, 'utf8').split(/^## /m);
  const table = sections.find((section) => section.startsWith('Tuning, shared and safety values')) ?? '';
  const documented = [...table.matchAll(ROW)]
    .filter(([, name = '']) => !UNEXPORTED.has(name))
    .map(([, name, digits = '', unit = '']) => [name, Number(digits.replaceAll(',', '')) * (UNITS[unit] ?? NaN)]);
  t.deepEqual(Object.fromEntries(documented), VALUES);
});
