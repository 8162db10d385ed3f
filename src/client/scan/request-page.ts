/** Sends one request for a page to a node that coordinates the scan. */
import type { PageReply } from '../../core/requests/request.js';
import { ScanCall, type ScanQuery } from './scan-call.js';
import type { Call } from '../call.js';
import type { Engine } from '../calls/engine.js';

export interface PageRequestOptions {
  /** The lower bound of the caller's whole range. All its pages go to the same node. */
  readonly anchor: string;
  /** The deadline, on the monotonic clock. */
  readonly deadlineMs: number;
  /** True if a slow transfer may extend the deadline. */
  readonly isExtendable?: boolean;
  readonly signal: AbortSignal | undefined;
}

export function requestPage(
  engine: Engine,
  query: ScanQuery,
  { anchor, deadlineMs, isExtendable, signal }: PageRequestOptions,
): Promise<PageReply> {
  return new Promise((resolve, reject) => {
    startPageCall(engine, new ScanCall(anchor, deadlineMs, query, { resolve, reject }), signal, isExtendable);
  });
}

/** Starts one of the calls that share a page's deadline, which the slow transfers of earlier ones may have used up. */
export function startPageCall(engine: Engine, call: Call, signal?: AbortSignal, isExtendable = false): void {
  if (isExtendable) call.deadlineMs = engine.transfers.extended(call.deadlineMs);
  engine.start(call, signal, isExtendable);
}
