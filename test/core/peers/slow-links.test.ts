import test from 'ava';
import { nextBatchSize } from '../../../src/core/peers/batch-size.js';
import { TransferProgress } from '../../../src/core/peers/transfer-progress.js';

test('only replies from earlier in the queue extend the timeout of a request', (t) => {
  const progress = new TransferProgress();
  progress.replied(10_000, 19_000);
  progress.replied(17_000, 20_000);
  t.is(progress.extensionMs(12_000, 20_000), 4_000);
  t.is(progress.extensionMs(5_000, 20_000), 0);
  t.is(progress.extensionMs(12_000, 24_000), 0);
});

test('the batch size converges on one second of the link, within its range', (t) => {
  const sizeAt = (perSecond: number): number => {
    let size = 500;
    for (let i = 0; i < 10; i += 1) size = nextBatchSize(size, (1_000 * size) / perSecond, { min: 10, max: 1_000 });
    return size;
  };
  t.deepEqual([1, 125, 800, Infinity].map(sizeAt), [10, 125, 800, 1_000]);
});
