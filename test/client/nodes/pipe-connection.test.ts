import test from 'ava';
import type { CallAttempt } from '../../../src/client/call.js';
import {
  NO_OP_CONNECTION_OWNER,
  PipeConnection,
  type ConnectionDeps,
} from '../../../src/client/nodes/pipe-connection.js';
import { createFixture } from '../client-fixture.js';

test('every attempt that is too late to send expires, even if the first expiry ends the overload', async (t) => {
  const { clock, cluster } = createFixture();
  const expired: CallAttempt[] = [];
  const deps = {
    transport: cluster,
    clock,
    client: { node: 'client', incarnation: '0000000000000001' },
    sink: { expired: (attempt: CallAttempt) => expired.push(attempt) },
    linger: { whenDue: (flush: () => void) => clock.defer(flush), joined: () => undefined },
  };
  const connection = new PipeConnection(deps as unknown as ConnectionDeps, NO_OP_CONNECTION_OWNER);
  connection.start(cluster.addressOf('n1'), 1_000);
  await clock.turn();
  // A hook that makes a new call as another fails can clear the flow's overload, and so move the time limit.
  const call = {
    phase: 'inFlight',
    get sendByMs() {
      return expired.length === 0 ? 0 : Infinity;
    },
  };
  const attempts = [{ call }, { call }] as unknown as CallAttempt[];
  for (const attempt of attempts) connection.send(attempt);
  await clock.turn();
  t.deepEqual(expired, attempts);
  t.is(cluster.received.length, 0);
});
