/** The faults of the slow node benchmark. */
export const FAULT_NAMES = ['healthy', 'killed', 'frozen', 'stutter', 'slow-disk', 'slow-links'] as const;
export type FaultName = (typeof FAULT_NAMES)[number];
