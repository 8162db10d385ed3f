import test from 'ava';
import { diskLevelOf, diskThresholdsOf } from '../../src/core/storage/disk-space.js';
import { FulcrumError } from '../../src/core/errors.js';
import { diskFull, overloaded } from '../../src/core/requests/refusals.js';
import { errorToResponse } from '../../src/edge/gateway/problem-details.js';
import { toErrorReply } from '../../src/edge/redis/error-replies.js';
import { retryTransient } from '../../src/edge/redis/store/transient-retry.js';
import { Timeline } from '../node/timeline.js';

const MEBIBYTE = 2 ** 20;

function thresholdsInMiB(capacity: number, stored: number, reserve?: number): number[] {
  const { reserveBytes, warningBytes } = diskThresholdsOf({
    capacityBytes: capacity * MEBIBYTE,
    storedBytes: stored * MEBIBYTE,
    logBytesMax: 192 * MEBIBYTE,
    reserveBytes: reserve && reserve * MEBIBYTE,
  });
  return [reserveBytes / MEBIBYTE, warningBytes / MEBIBYTE];
}

test('the reserve of a node that fills its disk is a quarter of a small disk, and at most 1 GiB', (t) => {
  const reserves = [16, 150, 1_024, 16_384, 1_000_000].map((size) => thresholdsInMiB(size, 0.7 * size)[0]);
  t.deepEqual(reserves, [4, 37.5, 96, 1_024, 1_024]);
});

test("on a large disk, the reserve and the warning grow with the node's data, unless the reserve is set", (t) => {
  t.deepEqual(thresholdsInMiB(1_000_000, 0), [224, 256]);
  t.deepEqual(thresholdsInMiB(1_000_000, 100), [324, 456]);
  t.deepEqual(thresholdsInMiB(1_000_000, 500_000), [1_024, 33_792]);
  t.deepEqual(thresholdsInMiB(1_000_000, 100, 8), [8, 140]);
  t.deepEqual(thresholdsInMiB(1_000_000, 100, 5_000), [5_000, 5_132]);
});

test('the level rises as soon as space falls, and falls only with some space to spare', (t) => {
  const thresholds = { reserveBytes: 96 * MEBIBYTE, warningBytes: 224 * MEBIBYTE };
  let level = diskLevelOf(1_024 * MEBIBYTE, thresholds, 'ok');
  const levels = [225, 223, 97, 95, 47, 49, 107, 109, 235, 237].map(
    (free) => (level = diskLevelOf(free * MEBIBYTE, thresholds, level)),
  );
  t.deepEqual(levels, ['ok', 'low', 'low', 'full', 'critical', 'full', 'full', 'low', 'low', 'ok']);
});

test('the gateway and the Redis endpoint tell a full disk from an overload, and do not retry it', async (t) => {
  const full = new FulcrumError(diskFull(['n1', 'n2'], 2, 1).error);
  const busy = new FulcrumError(overloaded('busy').error);
  t.deepEqual([errorToResponse(full).status, errorToResponse(busy).status], [507, 503]);
  t.false('retry-after' in errorToResponse(full).headers);
  t.regex(toErrorReply(full).message, /^OOM the disk is full on n1, n2/);
  t.regex(toErrorReply(busy).message, /^TRYAGAIN/);
  await t.throwsAsync(
    retryTransient(new Timeline().clock(), () => Promise.reject(full)),
    { is: full },
  );
});
