import test from 'ava';
import { isAtLeastAsNew, SeenVersions } from '../../../src/client/session/seen-versions.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import type { MutateReply, ValueReply } from '../../../src/core/requests/request.js';

const TOGETHER = { time: 9, sub: 0, node: 'n1', incarnation: 'a'.repeat(16) };
const versionOf = (time: number) => ({ time, incarnation: 'b'.repeat(16), sub: 0, index: 0 });

test('if several writes of a key share one Paxos ballot, the session tracks the one that it read', (t) => {
  const seenStates = new SeenVersions(new Map());
  const receipt = { superseded: false, level: 'QUORUM' } as MutateReply['receipt'];
  seenStates.wrote('k', true, { accepted: TOGETHER, version: versionOf(1), receipt } as MutateReply, 3);
  const gone = { accepted: NO_BALLOT, version: NO_VERSION, value: null, behind: true } as ValueReply;
  t.true(isAtLeastAsNew(seenStates.of('k'), gone), 'a tombstone may have been purged');
  const put = { accepted: TOGETHER, version: versionOf(2), value: new Uint8Array(1) } as unknown as ValueReply;
  t.true(isAtLeastAsNew(seenStates.of('k'), put));
  seenStates.sawValue('k', put);
  t.false(isAtLeastAsNew(seenStates.of('k'), gone), 'a value that was seen must not disappear');
});
