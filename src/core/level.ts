/** Consistency levels: how many of a key's replicas must reply to a request. */
export const LEVELS = ['ONE', 'QUORUM', 'ALL'] as const;
export type Level = (typeof LEVELS)[number];

export function isLevel(text: unknown): text is Level {
  return LEVELS.includes(text as Level);
}

/** Builds an object with one entry per consistency level. */
export function perLevel<T>(make: (level: Level) => T): Readonly<Record<Level, T>> {
  return { ONE: make('ONE'), QUORUM: make('QUORUM'), ALL: make('ALL') };
}

export function majority(replicas: number): number {
  return Math.floor(replicas / 2) + 1;
}

export function requiredReplicas(level: Level, replicas: number): number {
  switch (level) {
    case 'ONE':
      return 1;
    case 'QUORUM':
      return majority(replicas);
    case 'ALL':
      return replicas;
  }
}

/** Counts the replicas in a bitmask. Bit i represents the i-th replica in ring order. */
export function countBits(replicas: number): number {
  let bits = 0;
  for (let rest = replicas; rest !== 0; rest &= rest - 1) bits += 1;
  return bits;
}

export function replicasInMask(replicaIds: readonly string[], replicas: number): string[] {
  return replicaIds.filter((_, index) => (replicas & (2 ** index)) !== 0);
}
