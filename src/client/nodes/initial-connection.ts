/** Decides when `connect` resolves or fails, based on the first connection attempt to each node. */
import { withStartAdvice } from '../../core/cluster-file/start-advice.js';
import { CONNECT_TIMEOUT_MS } from '../../core/defaults.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { isAuthFailure, unreachableError } from '../failures.js';
import { setConnectTimer } from './connect-timer.js';
import { describeProblems } from './node-health.js';
import type { NodeChannel } from './node-channel.js';

/** Once one node has answered, how long the others may take before calls begin without them. */
const CONNECT_GRACE_MS = 250;

export class InitialConnection {
  #waiter: { timer: Timer; resolve: () => void; reject: (error: Error) => void } | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly pipes: () => readonly NodeChannel[],
  ) {}

  /** Resolves when the reachable nodes are connected. Rejects with UNAVAILABLE if none is reachable. */
  wait(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setConnectTimer(this.clock, CONNECT_TIMEOUT_MS, () => {
        // Keep waiting if a DNS lookup has delayed a connection attempt. That attempt has its own timeout, and calls
        // `check` when it ends.
        if (!this.pipes().some((pipe) => pipe.isDelayedByLookup)) this.#rejectConnect();
      });
      this.#waiter = { timer, resolve, reject };
    });
  }

  /** Called whenever a connection opens or fails. */
  check(): void {
    if (this.#waiter === undefined) return;
    const open = this.pipes().some((pipe) => pipe.open);
    if (this.pipes().every((pipe) => pipe.tried)) {
      if (open) this.#resolveConnect();
      else this.#rejectConnect();
    } else if (open) {
      this.#waiter.timer.cancel();
      this.#waiter.timer = this.clock.setTimer(CONNECT_GRACE_MS, () => this.#resolveConnect());
    }
  }

  #resolveConnect(): void {
    this.#waiter?.timer.cancel();
    this.#waiter?.resolve();
    this.#waiter = undefined;
  }

  #rejectConnect(): void {
    const pipes = this.pipes();
    const cause = pipes.find((pipe) => pipe.problem !== undefined)?.problem;
    const failed = pipes.map(({ address, problem }) => ({ address, reason: problem?.message }));
    const summary = isAuthFailure(cause)
      ? 'the cluster did not accept this client'
      : withStartAdvice('no node of the cluster could be reached', failed);
    const message = `${summary}: ${describeProblems(pipes)}`;
    this.#waiter?.timer.cancel();
    this.#waiter?.reject(unreachableError(message, cause));
    this.#waiter = undefined;
  }
}
