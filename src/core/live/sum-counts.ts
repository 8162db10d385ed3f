/** Adds up counts by name, and omits the names whose count is 0. */
export function sumCounts<K extends string>(
  parts: readonly (Partial<Record<K, number>> | undefined)[],
): Record<string, number> {
  const total: Record<string, number> = {};
  for (const part of parts) {
    for (const [name, count] of Object.entries(part ?? {}) as [K, number][])
      if (count > 0) total[name] = (total[name] ?? 0) + count;
  }
  return total;
}
