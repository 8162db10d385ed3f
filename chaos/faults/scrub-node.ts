import { waitFor } from '../../cluster/processes/wait.js';
import { AdminClient } from '../../src/adapters/grpc/admin/admin-client.js';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { permanentRefusal, retryableRefusal } from '../../src/core/errors.js';
import { FULL_RECOVERY_ADVICE, type ScrubStep } from '../../src/core/live/damage-stats.js';
import type { Credentials } from '../../src/ports/tls.js';
import type { TargetNode } from './fault.js';

/** How long a node may be silent during a scrub, and how long it may refuse one while it starts or recovers. */
const TIMEOUT_MS = 30_000;

/** Scrubs a node at its direct address, and returns the result. Throws TIMEOUT if no scrub completes. */
export async function scrubNode({ id, address }: TargetNode, credentials: Credentials): Promise<ScrubStep> {
  const admin = new AdminClient(address, new MsgpackValueCodec(), credentials);
  let reason = '';
  const done = await waitFor(async () => {
    const step = await admin.scrub(TIMEOUT_MS, () => undefined);
    reason = step.reason;
    if (step.needsRecovery)
      throw permanentRefusal('UNAVAILABLE', `A scrub cannot repair ${id}: ${reason}. ${FULL_RECOVERY_ADVICE}`);
    return step.phase === 'done' ? step : undefined;
  }, TIMEOUT_MS).finally(() => admin.close());
  if (done !== undefined) return done;
  const message = `The flipped bits of ${id} were not repaired, because its scrub failed: ${reason}. Heal the cluster again.`;
  throw retryableRefusal('TIMEOUT', message);
}
