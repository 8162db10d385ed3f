/** The name of a ballot in a backup's listing. The random incarnation makes the node's name redundant. */
import type { Ballot } from './ballot.js';

export type NamedBallot = Omit<Ballot, 'node'>;

export function ballotText({ time, sub, incarnation }: NamedBallot): string {
  // V8 formats two small integers several times faster than one large one.
  return `${Math.floor(time / 2 ** 30)}.${time & (2 ** 30 - 1)}.${sub}.${incarnation}`;
}

export function parseBallotText(text: string): NamedBallot {
  const [high, low, sub, incarnation] = text.split('.');
  return { time: Number(high) * 2 ** 30 + Number(low), sub: Number(sub), incarnation: incarnation! };
}
