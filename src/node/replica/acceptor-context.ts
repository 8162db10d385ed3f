import { CLOCK_BOUND_MS } from '../../core/defaults.js';
import type { Ballot, Micros } from '../../core/register/ballot.js';
import type { ReplicaContext } from '../../core/register/register.js';
import type { Clock } from '../../ports/clock.js';

/**
 * Supplies the current time and minimum ballot to the Paxos acceptor rules. It uses getters, so the clock is read only
 * if a rule needs it.
 */
export class AcceptorContext implements ReplicaContext {
  readonly clockBound = CLOCK_BOUND_MS * 1_000;

  constructor(
    private readonly clock: Clock,
    private readonly floorNow: () => Ballot,
  ) {}

  get now(): Micros {
    return this.clock.physicalMicros();
  }

  get floor(): Ballot {
    return this.floorNow();
  }
}
