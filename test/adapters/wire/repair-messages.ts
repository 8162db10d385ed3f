/** Sample repair requests and replies. */
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { versionOf } from '../../../src/core/register/version.js';
import type { BackgroundMessage, RepairReply } from '../../../src/core/repair/repair-message.js';
import { ballotAt, stateOf } from '../../conformance/records.js';

const state = stateOf();
const policyState = { epoch: 3, policy: 'PA/EC', settled: false } as const;
const mark = { incarnation: '0123456789abcdef', position: 65_536 };
const range = { from: 'a', to: 'ö\0', reverse: true };
const content = { version: versionOf(ballotAt(3), 1), value: Uint8Array.of(118), expiresAt: 0 };

export const requests: readonly BackgroundMessage[] = [
  { kind: 'inspect', key: 'k' },
  { kind: 'collect', key: 'k', accepted: NO_BALLOT, before: 17 },
  { kind: 'collect', key: 'k', accepted: ballotAt(1, 2), before: 17 },
  { kind: 'hint', target: 'n3', key: 'k', ballot: ballotAt(4), state },
  { kind: 'settle', key: 'k', ballot: ballotAt(4), state },
  { kind: 'policy', policyState },
  { kind: 'barrier', epoch: 3 },
  { kind: 'roots', groups: ['n1 n2 n3', 'n2 n3 n4'] },
  { kind: 'children', group: 'n1 n2 n3', level: 3, nodes: [0, 4095] },
  { kind: 'leaves', group: 'n1 n2 n3', leaves: [0, 65_535] },
  { kind: 'acknowledged', key: 'k' },
  { kind: 'range', range, limit: 1_000, valuesFrom: ['n1', 'n2'], digestOnly: false, check: null },
  { kind: 'range', range, limit: 1, valuesFrom: [], digestOnly: true, check: { from: '', to: 'b', since: mark } },
  { kind: 'recent', group: 'n1 n2 n3', leaves: [0, 65_535], depth: 3, hashes: [1, 0xffff_ffff] },
  { kind: 'stream', groups: ['n1 n2 n3'], after: '', limit: 512, bytesMax: 16_384 },
];

export const replies: readonly RepairReply[] = [
  { kind: 'inspected', promised: ballotAt(2), accepted: NO_BALLOT, isTombstone: false, epoch: 2, maxOpTime: 5 },
  { kind: 'collected', removed: true },
  { kind: 'hinted', kept: false },
  { kind: 'settled', settled: true },
  { kind: 'policy', policyState },
  { kind: 'barrier', done: false, permille: 999, keys: 12 },
  { kind: 'digests', digests: Uint32Array.of(0, 1, 0xffff_ffff) },
  { kind: 'keys', keys: [{ key: 'k', accepted: ballotAt(3) }] },
  { kind: 'declined', reason: 'not now' },
  { kind: 'acknowledged', writes: [{ version: versionOf(ballotAt(3, 2), 1), at: 5 }], timed: null },
  {
    kind: 'acknowledged',
    writes: [],
    timed: {
      required: 2,
      delays: [
        { node: 'n1', there: 0, back: 1.5 },
        { node: 'n2', there: Infinity, back: 0 },
      ],
    },
  },
  {
    kind: 'rows',
    rows: [],
    digest: Uint32Array.of(1, 0xffff_ffff),
    through: null,
    mark,
    isChecked: false,
    created: null,
  },
  {
    kind: 'rows',
    rows: [
      { key: 'a', accepted: ballotAt(3), status: 'live', content: { ...content, encoding: 'bytes', lww: false } },
      { key: 'b', accepted: ballotAt(4, 2), status: 'deleted', content: null },
      { key: 'c', accepted: ballotAt(5), status: 'expired', content: null },
      { key: 'd', accepted: ballotAt(6), status: 'live', content: null },
      {
        key: 'é',
        accepted: ballotAt(7),
        status: 'live',
        content: { ...content, encoding: 'msgpack', expiresAt: 17, lww: true },
      },
    ],
    digest: null,
    through: 'é',
    mark,
    isChecked: true,
    created: { first: 'a', last: 'b' },
  },
  { kind: 'recent', keys: [{ key: 'k', accepted: ballotAt(3) }], remainders: Uint32Array.of(0, 0xffff_ffff) },
  {
    kind: 'records',
    records: [{ key: 'k', accepted: ballotAt(4), state, maxOpTime: 5 }],
    through: 'l',
    scanned: 2,
    scannedValues: 1,
    storedValues: 9,
  },
];
