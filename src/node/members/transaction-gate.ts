/** Holds the first transactions back until it has set their flag in the membership configuration (docs/protocol.md rule T13). */
import { withTransactions, type TransactionStatus } from '../../core/members/membership-config.js';
import * as refusals from '../../core/requests/refusals.js';
import type { Request } from '../../core/requests/request.js';
import { MEMBERSHIP_KEY } from '../../core/placement/ring.js';
import type { TickListener } from '../requests/calls-in-progress.js';
import { reachesMajority } from '../requests/key-replicas.js';
import type { MembershipContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import type { MemberLifecycle } from './member-lifecycle.js';
import type { MembershipRegister } from './membership-register.js';

interface TransactionGateDeps {
  readonly context: MembershipContext;
  readonly members: Pick<MemberLifecycle, 'config' | 'adopt'>;
  readonly register: MembershipRegister;
}

export class TransactionGate implements TickListener {
  /** The waiting requests, each with the function that starts it. */
  readonly #waiting = new Map<PendingRequest, () => void>();
  #isBusy = false;

  constructor(private readonly deps: TransactionGateDeps) {}

  get status(): TransactionStatus {
    return this.deps.members.config.transactions ? 'enabled' : 'automatic';
  }

  /** Whether the request could create an intent although this node has not stored that transactions are enabled. */
  blocks({ request }: { readonly request: Request }): boolean {
    if (request.kind !== 'mutate') return false;
    const { kind } = request.operation.mutation;
    return (kind === 'transaction' || kind === 'lock') && this.status !== 'enabled';
  }

  /** Calls `start` once transactions are enabled, or answers the request with an error. */
  wait(pending: PendingRequest, start: () => void): void {
    const { calls, clock } = this.deps.context;
    this.#waiting.set(pending, start);
    calls.begins(this);
    if (!this.#isBusy) this.tick(clock.monotonicMs());
  }

  tick(nowMs: number): void {
    const { context } = this.deps;
    if (this.status === 'enabled') return this.#startAll();
    const hasMajority = reachesMajority(context, context.ring.replicasOf(MEMBERSHIP_KEY));
    const failed = [...this.#waiting.keys()].filter(({ deadlineMs }) => !hasMajority || nowMs >= deadlineMs);
    for (const pending of failed) if (this.#waiting.delete(pending)) pending.answer(refusals.transactionsUnconfirmed());
    if (this.#waiting.size === 0) context.calls.ends(this);
    else if (!this.#isBusy) this.#enable();
  }

  #enable(): void {
    const { members, register } = this.deps;
    this.#isBusy = true;
    register.change(members.config, withTransactions, (config) => {
      if (config === undefined) return void (this.#isBusy = false);
      members.adopt(config, () => {
        this.#isBusy = false;
        if (this.status === 'enabled') this.#startAll();
      });
    });
  }

  #startAll(): void {
    const { calls, ring } = this.deps.context;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    calls.ends(this);
    for (const [pending, start] of waiting) {
      if (ring.isAt(pending.key, pending.replicas)) start();
      else pending.answer(refusals.notReplica());
    }
  }
}
