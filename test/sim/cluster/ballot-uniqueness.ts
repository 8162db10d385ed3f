/** Checks that Paxos ballots are unique by calling the code that generates and compares them (scenario D10). */
import { compareBallots, sameBallot, type Ballot } from '../../../src/core/register/ballot.js';
import { CLOCK_BOUND_MS } from '../../../src/core/defaults.js';
import { BallotGenerator } from '../../../src/core/register/hlc.js';
import { EPOCH } from './sim-clock.js';

const BOUND = CLOCK_BOUND_MS * 1_000;

/** Checks that two processes with the same node id generate different ballots. Returns a failure message, if any. */
export function checkBallotsAcrossProcesses(): string | undefined {
  const [first, second] = ['000000000000000a', '000000000000000b'].map((incarnation) =>
    new BallotGenerator({ node: 'n1', incarnation }, BOUND, () => 'unused').mint('x', EPOCH),
  ) as [Ballot, Ballot];
  if (first.time !== second.time) return 'the scenario needs two ballots with the same timestamp';
  return sameBallot(first, second) || compareBallots(first, second) === 0
    ? 'two processes generated the same ballot'
    : undefined;
}

/** Checks that no ballot is reused after the clock moves backwards. Returns a failure message, if any. */
export function checkBallotsAfterClockRollback(): string | undefined {
  let drawn = 0;
  const mint = new BallotGenerator({ node: 'n1', incarnation: '000000000000000a' }, BOUND, () => {
    drawn += 1;
    return drawn.toString(16).padStart(16, '0');
  });
  const before = Array.from({ length: 50 }, (_, tick) => mint.mint('x', EPOCH + 10_000_000 + tick));
  const after = Array.from({ length: 50 }, (_, tick) => mint.mint('x', EPOCH + tick));
  const again = Array.from({ length: 50 }, (_, tick) => mint.mint('x', EPOCH + 10_000_000 + tick));
  const minted = [...before, ...after, ...again].sort(compareBallots);
  if (after.some(({ time }, tick) => time > EPOCH + tick + BOUND))
    return 'a ballot exceeded the skew bound after the clock moved backwards';
  const twice = minted.some((ballot, index) => index > 0 && sameBallot(ballot, minted[index - 1]!));
  return twice ? 'the same ballot was generated twice' : undefined;
}
