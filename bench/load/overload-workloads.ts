/** The workloads of the overload benchmark. */
import type { ComparedName } from './compared-workloads.js';

interface OverloadWorkload {
  /** The compared workload that makes the calls. */
  readonly call: ComparedName;
  readonly valueBytes: number;
  /** Whether the calls use the preloaded keys. */
  readonly needsKeys: boolean;
}

export const OVERLOAD_WORKLOADS = {
  'put-new': { call: 'put-new', valueBytes: 100, needsKeys: false },
  'put-quorum': { call: 'put-quorum', valueBytes: 100, needsKeys: true },
  'put-op-id': { call: 'put-op-id', valueBytes: 100, needsKeys: true },
  'commit-two': { call: 'commit-two', valueBytes: 100, needsKeys: true },
  page: { call: 'page', valueBytes: 100, needsKeys: true },
  'put-8k': { call: 'put-16k', valueBytes: 8_192, needsKeys: false },
} as const satisfies Record<string, OverloadWorkload>;

export type OverloadName = keyof typeof OVERLOAD_WORKLOADS;
export const OVERLOAD_NAMES = Object.keys(OVERLOAD_WORKLOADS) as readonly OverloadName[];

export function isOverloadName(text: string): text is OverloadName {
  return Object.hasOwn(OVERLOAD_WORKLOADS, text);
}
