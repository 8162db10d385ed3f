/** The steps of the capacity benchmark, with their input and output. */

export const STEP_NAMES = [
  'insert',
  'etcd',
  'gets',
  'copy',
  'count',
  'restart',
  'add-node',
  'lost-disk',
  'backup',
  'restore',
  'slow-link',
  'lost-zone',
  'idle',
  'steady',
] as const;
export type StepName = (typeof STEP_NAMES)[number];

export function isStepName(text: string): text is StepName {
  return STEP_NAMES.some((name) => name === text);
}

export interface StepPlan {
  readonly step: StepName;
  readonly keys: number;
  readonly valueBytes: number;
  /** The filled cluster. Only the `insert` step changes this folder. */
  readonly data: string;
  /** A folder that is deleted after the step. */
  readonly scratch: string;
  /** The backup of `data`, which exists once a step has completed it. */
  readonly backup: string;
  /** The calls per second of the load during an operation. */
  readonly rate: number;
  readonly seconds: number;
  readonly timeoutMs: number;
  readonly seed: number;
  readonly baseline: string | undefined;
}

export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly atLeast?: number;
  readonly atMost?: number;
}

export interface StepContext extends StepPlan {
  readonly report: (figure: Figure) => void;
}

export type StepMessage = { readonly figure: Figure } | { readonly failure: string };

export const INSERT_RATE = 'inserts per second';
export const DEFAULT_VALUE_BYTES = 1_024;

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1_000;
}
