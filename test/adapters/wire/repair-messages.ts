/** Sample repair requests and replies. */
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { versionOf } from '../../../src/core/register/version.js';
import type { RepairReply, RepairRequest } from '../../../src/core/repair/repair-message.js';
import { ballotAt, stateOf } from '../../conformance/records.js';

const state = stateOf();
const stand = { epoch: 3, policy: 'PA/EC', settled: false } as const;

export const requests: readonly RepairRequest[] = [
  { kind: 'inspect', key: 'k' },
  { kind: 'collect', key: 'k', accepted: NO_BALLOT, before: 17 },
  { kind: 'collect', key: 'k', accepted: ballotAt(1, 2), before: 17 },
  { kind: 'hint', target: 'n3', key: 'k', ballot: ballotAt(4), state },
  { kind: 'settle', key: 'k', ballot: ballotAt(4), state },
  { kind: 'policy', stand },
  { kind: 'barrier', epoch: 3 },
  { kind: 'roots', groups: ['n1 n2 n3', 'n2 n3 n4'] },
  { kind: 'children', group: 'n1 n2 n3', level: 3, nodes: [0, 4095] },
  { kind: 'leaves', group: 'n1 n2 n3', leaves: [0, 65_535] },
  { kind: 'acknowledged', key: 'k' },
];

export const replies: readonly RepairReply[] = [
  { kind: 'inspected', promised: ballotAt(2), accepted: NO_BALLOT, isTombstone: false, epoch: 2, maxOpTime: 5 },
  { kind: 'collected', removed: true },
  { kind: 'hinted', kept: false },
  { kind: 'settled', settled: true },
  { kind: 'policy', stand },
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
];
