import test from 'ava';
import { diskLevelOf, reserveBytesOf } from '../../src/core/storage/disk-space.js';
import { FulcrumError } from '../../src/core/errors.js';
import { diskFull, overloaded } from '../../src/core/requests/refusals.js';
import { errorToResponse } from '../../src/edge/gateway/problem-details.js';
import { toErrorReply } from '../../src/edge/redis/error-replies.js';
import { retryTransient } from '../../src/edge/redis/store/transient-retry.js';
import { Timeline } from '../node/timeline.js';

const MEBIBYTE = 2 ** 20;

test('the reserve is a quarter of a small disk, and at most 1 GiB', (t) => {
  const reserves = [16, 150, 1_024, 16_384, 1_000_000].map((size) => reserveBytesOf(size * MEBIBYTE) / MEBIBYTE);
  t.deepEqual(reserves, [4, 37.5, 96, 1_024, 1_024]);
});

test('the level rises as soon as space falls, and falls only with some space to spare', (t) => {
  let level = diskLevelOf(1_024 * MEBIBYTE, 1_024 * MEBIBYTE, 'ok');
  const levels = [225, 223, 97, 95, 47, 49, 107, 109, 235, 237].map(
    (free) => (level = diskLevelOf(free * MEBIBYTE, 1_024 * MEBIBYTE, level)),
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
