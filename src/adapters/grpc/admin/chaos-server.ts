/** Implements the Chaos gRPC service (proto/chaos.proto), which injects clock and disk faults into a node. */
import type { sendUnaryData, ServerUnaryCall, UntypedHandleCall } from '@grpc/grpc-js';
import type { ChaosState, ClockFault, DiskFault, NodeChaos } from '../../../ports/chaos.js';
import { refusal } from '../grpc-errors.js';

/** The largest clock offset that can be injected. A larger one would produce invalid write timestamps. */
const OFFSET_MS_MAX = 365 * 24 * 3_600_000;
const DRIFT_PPM_MAX = 1_000_000;
const WRITE_DELAY_MS_MAX = 60_000;

const CHAOS_DISABLED_MESSAGE =
  'clock and disk fault injection is not enabled on this node. Nothing was changed; ' +
  'start the cluster with "fulcrum up --chaos", or in a test with the library fulcrum-kv/chaos';

/** The combined fields of the clock and disk fault requests. Each handler reads only the fields of its own request. */
type Faults = ClockFault & DiskFault;

/** Returns the handlers by method name. If `chaos` is undefined, they reject every call. */
export function chaosHandlers(chaos: NodeChaos | undefined): Record<string, UntypedHandleCall> {
  const handler = (change: (node: NodeChaos, request: Faults) => string | undefined): UntypedHandleCall => {
    const handle = ({ request }: ServerUnaryCall<Faults, ChaosState>, answer: sendUnaryData<ChaosState>): void => {
      if (chaos === undefined) return answer(refusal('CONDITION_FAILED', CHAOS_DISABLED_MESSAGE));
      const problem = change(chaos, request);
      if (problem === undefined) answer(null, chaos.state());
      else answer(refusal('INVALID_ARGUMENT', `${problem}. Nothing was changed.`));
    };
    return handle as UntypedHandleCall;
  };
  return {
    State: handler(() => undefined),
    SetClock: handler((node, { offsetMs, driftPpm }) => {
      if (!isWithin(offsetMs, OFFSET_MS_MAX)) return `offset_ms must be at most ${OFFSET_MS_MAX}, positive or negative`;
      if (!isWithin(driftPpm, DRIFT_PPM_MAX)) return `drift_ppm must be at most ${DRIFT_PPM_MAX}, positive or negative`;
      node.setClock({ offsetMs, driftPpm });
      return undefined;
    }),
    SetDisk: handler((node, { stalled, writeDelayMs, full }) => {
      if (!isWithin(writeDelayMs, WRITE_DELAY_MS_MAX) || writeDelayMs < 0) {
        return `write_delay_ms is from 0 to ${WRITE_DELAY_MS_MAX}`;
      }
      node.setDisk({ stalled, writeDelayMs, full });
      return undefined;
    }),
  };
}

function isWithin(value: number, max: number): boolean {
  return Math.abs(value) <= max;
}
