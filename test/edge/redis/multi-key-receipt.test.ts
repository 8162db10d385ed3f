import test from 'ava';
import { weakerReceipt } from '../../../src/edge/redis/commands/multi-key.js';
import { RECEIPT } from '../../core/receipts.js';

test('the receipt of a multi-key command has the fewest durable copies, and mayDiverge if any key has it', (t) => {
  const fewest = { ...RECEIPT, version: 'v', serverMs: 1, durableCopies: 1, mayDiverge: false };
  const warning = { ...fewest, durableCopies: 2, mayDiverge: true };
  t.deepEqual(weakerReceipt(fewest, undefined), fewest);
  t.deepEqual(weakerReceipt(fewest, warning), { ...fewest, mayDiverge: true });
  t.deepEqual(weakerReceipt(warning, fewest), { ...fewest, mayDiverge: true });
});
