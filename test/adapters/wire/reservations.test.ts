import test from 'ava';
import { decodeClientFrame, encodeRequests } from '../../../src/adapters/wire/pipe-frames.js';
import type { Request } from '../../../src/core/requests/request.js';
import { deleteOperation } from '../../core/register/operations.js';

test('reservations and idempotency keys of one frame stay with their requests', (t) => {
  const get = { kind: 'get', key: 'k', level: null, allowStale: false, timeoutMs: 5 } as const;
  const write = { kind: 'mutate', key: 'k', level: null, operation: deleteOperation(1), timeoutMs: 5 } as const;
  const requests: Request[] = [
    { ...get, reservation: { client: 'a', action: 'acquire' } },
    { ...write, idempotencyKey: 'first', reservation: { client: 'b', action: 'release' } },
    { ...get, reservation: undefined },
    { ...get, reservation: { client: 'c', action: 'observe' } },
    { ...write, idempotencyKey: 'second', reservation: undefined },
    { ...get, reservation: { client: 'd', action: 'release' } },
  ];
  const batch = requests.map((request, index) => ({ id: index + 1, request }));
  t.like(decodeClientFrame(encodeRequests(batch)), { requests: batch });
});
