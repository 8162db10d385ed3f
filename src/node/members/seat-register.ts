/** Changes who votes: one compare-and-set in the reserved key space a step (PROTOCOL.md rule 18). */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { ErrorDetails } from '../../core/errors.js';
import { SEATS_KEY } from '../../core/ring.js';
import type { Seats } from '../../core/members/seats.js';
import { makeOperation, type Expectation } from '../../core/register/operation.js';
import type { Micros } from '../../core/register/ballot.js';
import type { GetRequest } from '../../core/request.js';
import type { Kv } from '../../ports/kv.js';
import type { Tools } from '../requests/tools.js';

type Changed = (seats: Seats | undefined, error?: ErrorDetails) => void;

/** Requests have the fields of those from the wire, in their order: for others V8 drops the compiled way of all requests. */
const READ: GetRequest = {
  kind: 'get',
  key: SEATS_KEY,
  level: 'QUORUM',
  allowStale: false,
  known: undefined,
  after: undefined,
  timeoutMs: TOTAL_TIMEOUT_MS,
};

export class SeatRegister {
  readonly #tools: Tools;
  readonly #execute: Kv['execute'];
  readonly #adopt: (seats: Seats) => void;

  /** `execute`: carries out a request of the cluster's own. `adopt`: makes this node go by newer seats. */
  constructor(tools: Tools, execute: Kv['execute'], adopt: (seats: Seats) => void) {
    this.#tools = tools;
    this.#execute = execute;
    this.#adopt = adopt;
  }

  /**
   * `known`: the seats that this node goes by; `step`: makes the next ones of those that hold, or tells that there are none.
   * `done` is told those that hold from now on; undefined: nothing is known to have changed, with the error of the
   * write where that failed.
   */
  change(known: Seats, step: (seats: Seats) => Seats | undefined, done: Changed): void {
    this.#execute(READ, (reply) => {
      if (reply.kind !== 'value' || reply.receipt.degraded) return done(undefined);
      const written = reply.value === null ? known : (JSON.parse(new TextDecoder().decode(reply.value)) as Seats);
      const seats = written.epoch > known.epoch ? written : known;
      const next = step(seats);
      // Their writer may have died before it told anybody: the same step would be asked for, and declined, for ever.
      if (next === undefined && seats !== known) this.#adopt(seats);
      if (next === undefined || next === seats) done(next);
      else this.#write(next, reply.value === null ? 'absent' : reply.version, done);
    });
  }

  /** `above`: what the register has forgotten, where a clock that was fast wrote it. */
  #write(seats: Seats, expect: Expectation, done: Changed, above?: Micros): void {
    const { mint, clock } = this.#tools;
    const value = new TextEncoder().encode(JSON.stringify(seats));
    const mutation = { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect } as const;
    const operation = makeOperation(mint.mint(SEATS_KEY, clock.physicalMicros(), above), 'consensus', mutation);
    const { key, level, timeoutMs } = READ;
    this.#execute({ kind: 'mutate', key, level, operation, name: null, above: undefined, timeoutMs }, (reply) => {
      const error = reply.kind === 'error' ? reply.error : undefined;
      const floor = error?.code === 'TOO_OLD' ? error.floor : undefined;
      if (floor !== undefined && above === undefined) this.#write(seats, expect, done, floor);
      else done(reply.kind === 'mutated' ? seats : undefined, error);
    });
  }
}
