/** Calls that are repeated with their `opId` after a restore (docs/protocol.md rule 34). */
import { join } from 'node:path';
import test from 'ava';
import { CopiedBallots } from '../../../src/adapters/backup/copied-ballots.js';
import { TOMBSTONE_GRACE_MS } from '../../../src/core/defaults.js';
import { decodeIdempotencyRecord } from '../../../src/core/idempotency/idempotency-record.js';
import { ballotText } from '../../../src/core/register/ballot-text.js';
import { OpWindow } from '../../../src/core/register/op-window.js';
import { versionOf } from '../../../src/core/register/version.js';
import { IDEMPOTENCY_RECORDS } from '../../../src/core/scan/key-range.js';
import { nodeMetadata, salvage, scratchFolder, writeBatches } from '../../bin/salvage/salvage-fixture.js';
import { ballotAt } from '../../core/register/operations.js';
import { TestCluster } from '../../node/test-cluster.js';
import { fc } from '../../property-testing.js';
import { adminNodes, backUp, checkRestoredOpIds, restore, scenarios } from './restored-op-ids.js';

const RUNS = Number(process.env['BACKUP_RUNS'] ?? 10);
const once = (idempotencyKey: string) => ({ idempotencyKey, form: 'consensus', level: 'QUORUM' }) as const;

test('a repeat is replayed if the backup holds its write, and is applied once if not', async (t) => {
  const held: boolean[] = [];
  const property = fc.property(scenarios, async (one) => {
    held.push(...(await checkRestoredOpIds(one, (source, runStep) => backUp(adminNodes(source, runStep)))));
  });
  await fc.assert(property, { numRuns: RUNS });
  t.true(held.includes(true) && held.includes(false));
});

test('the same holds for the salvaged folders of nodes that were killed during the calls', async (t) => {
  const killAndSalvage = async (source: TestCluster, runStep: () => void) => {
    for (let step = 0; step < 12; step += 1) runStep();
    const [root, nodes] = [scratchFolder(t), [...source.members.keys()]];
    for (const [id, { store }] of source.members) {
      const records = [...store.records].map(([key, record]) => ({ key, record }));
      await writeBatches(join(root, id), [{ records, metadata: nodeMetadata(nodes) }]);
    }
    return salvage(...nodes.map((id) => join(root, id)));
  };
  const held: boolean[] = [];
  const property = fc.property(scenarios, async (one) => {
    held.push(...(await checkRestoredOpIds(one, killAndSalvage)));
  });
  await fc.assert(property, { numRuns: Math.ceil(RUNS / 10) });
  t.true(held.includes(true) && held.includes(false));
});

test('a put is replayed although its key was deleted, and its record keeps its expiry', async (t) => {
  const source = new TestCluster();
  source.mutated(source.put('n1', 'k', 'v', once('op')));
  source.mutated(source.delete('n1', 'k'));
  source.timeline.advance(100);
  const { records } = await backUp(adminNodes(source));
  const expiries = [records, source.of('n1').store.records].map((one) => one.get('\0claim/op')!.state!.expiresAt);
  t.is(expiries[0], expiries[1]);
  const restored = restore(source, records);
  t.true(restored.mutated(restored.put('n1', 'k', 'v', once('op'))).receipt.replayed);
  t.is(restored.value(restored.get('n1', 'k')).value, null);
});

test('the opId of a write that the backup lacks stays tied to its key', async (t) => {
  const source = new TestCluster();
  source.written('n1', 'other', 'v');
  const nodes = adminNodes(source);
  await nodes.discover();
  const node = nodes.ready.get('n3')!;
  const list = node.ballots.bind(node);
  node.ballots = async (from, timeoutMs) => {
    const page = await list(from, timeoutMs);
    if (from === '') source.mutated(source.put('n1', 'k', 'v', once('op')));
    return page;
  };
  const restored = restore(source, (await backUp(nodes)).records);
  t.is(restored.error(restored.put('n1', 'elsewhere', 'v', once('op'))).code, 'OP_MISMATCH');
  t.false(restored.mutated(restored.put('n1', 'k', 'v', once('op'))).receipt.replayed);
});

for (const hasRun of [true, false]) {
  test(`a record without an outcome is decided if its write ${hasRun ? 'has left the window' : 'never ran'}`, async (t) => {
    const first = new TestCluster();
    first.mutated(first.put('n1', 'k', 'v', once('op')));
    // The put has replied, and its outcome has yet to reach the record.
    const records = new Map(first.of(first.replicasOf('k')[0]!).store.records);
    t.is(decodeIdempotencyRecord(records.get('\0claim/op')!.state!.value!)!.outcome, null);
    const key = records.get('k')!;
    const state = key.state!.with({ window: OpWindow.EMPTY, windowFloor: key.state!.opTimeMax });
    if (hasRun) records.set('k', { ...key, state });
    else records.delete('k');
    const source = restore(first, records);
    const restored = restore(source, (await backUp(adminNodes(source))).records);
    t.is(restored.mutated(restored.put('n1', 'k', 'v', once('op'))).receipt.replayed, hasRun);
  });
}

test('a key without a state includes the writes that were collected before its page was listed', (t) => {
  using copied = new CopiedBallots();
  const grace = TOMBSTONE_GRACE_MS * 1_000;
  copied.setPage('m', 2 * grace);
  copied.setPage('', 4 * grace);
  const includes = (key: string, time: number) => copied.includes(key, versionOf(ballotAt(time), 0));
  t.deepEqual([includes('m', grace), includes('m', 2 * grace)], [true, false]);
  t.deepEqual([includes('n', 3 * grace), includes('n', 4 * grace)], [true, false]);
  copied.set('n', ballotText({ ...ballotAt(5), incarnation: 'f'.repeat(16) }));
  t.deepEqual([includes('n', 4), includes('n', 5), includes('n', 6)], [true, undefined, false]);
});

test('a backup has no idempotency records if one replica answers as release 0.6.0 does', async (t) => {
  const source = new TestCluster();
  source.mutated(source.put('n1', 'k', 'v', once('op')));
  t.true((await backUp(adminNodes(source))).hasIdempotencyRecords);
  source.network.passes = ({ from, frame }) => {
    if (from === 'n1') forgetRecordRanges(frame);
    return true;
  };
  const { records, hasIdempotencyRecords } = await backUp(adminNodes(source));
  t.deepEqual([[...records.keys()], hasIdempotencyRecords], [['k'], false]);
});

/** Turns each listing of idempotency records in a frame into an empty one that reaches the end. */
function forgetRecordRanges(part: unknown): void {
  if (typeof part !== 'object' || part === null) return;
  if ('through' in part && part.through === IDEMPOTENCY_RECORDS.to)
    Object.assign(part, { rows: [], digest: null, through: null });
  else for (const inner of Object.values(part)) forgetRecordRanges(inner);
}
