import type { Timer } from '../../ports/clock.js';
import type { Tools } from '../requests/tools.js';

/** Something that a node does again and again beside its requests, for as long as it votes. */
export abstract class Upkeep<Parts extends { readonly tools: Tools }> {
  #timer: Timer | undefined;
  /** Also before its start: repair by a node in doubt would count its own vote (PROTOCOL.md rule 2). */
  protected isStopped = true;

  constructor(protected readonly parts: Parts) {}

  start(): void {
    this.isStopped = false;
    this.begin();
  }

  protected abstract begin(): void;

  /** What has begun is finished like any request. */
  stop(): void {
    this.isStopped = true;
    this.#timer?.cancel();
  }

  /** Runs it then, instead of what was to be done later before; nothing is, once the node stops. */
  protected later(ms: number, run: () => void): void {
    if (!this.isStopped) this.#timer = this.parts.tools.clock.setTimer(ms, run);
  }
}
