/**
 * The keys that store the results of transactions with an `opId`. Each user has a prefix of their own, which needs no
 * grant. The keys are a stored format: all SDK versions must derive the same ones.
 */
export const RESULT_PREFIX = '#result/';

export function resultPrefixOf(user: string): string {
  return `${RESULT_PREFIX}${user}/`;
}
