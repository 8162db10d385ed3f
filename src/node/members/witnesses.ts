/**
 * What the other members say of this node's log (PROTOCOL.md rule 2), who of them has not said anything yet, and who knows
 * how this node stands.
 */
import type { Ring } from '../../core/ring.js';
import type { Tools } from '../requests/tools.js';

interface WitnessesParts {
  readonly tools: Tools;
  readonly ring: Ring;
}

/** W of rule 2e: a node that has said nothing for so long is not waited for. */
const SILENCE_MS = 2_000;

export class Witnesses {
  readonly #parts: WitnessesParts;
  /** What each has against the log, by its last word under the present seats; empty: nothing. */
  readonly #words = new Map<string, string>();
  /** Peers that know how this node stands now. */
  readonly #told = new Set<string>();
  /** The time since which silent peers may be so: nobody is given up who has just been there. */
  #silentSinceMs = 0;

  constructor(parts: WitnessesParts) {
    this.#parts = parts;
  }

  /** Begins again: everybody has to speak once more, and is told once more. */
  begin(): void {
    this.#told.clear();
    this.#words.clear();
    this.#wait();
  }

  /** The link is gone: nothing that this peer said is known to hold still. */
  lost(peer: string): void {
    this.#told.delete(peer);
    this.#words.delete(peer);
    this.#wait();
  }

  spoke(peer: string, { doubt, votes }: { readonly doubt: string; readonly votes: boolean }, isTold: boolean): void {
    const { ring, tools } = this.#parts;
    this.#words.set(peer, doubt);
    // Whoever begins to vote says so to the ring: a node that waits for its turn to join has to ask again.
    if (isTold && (votes || ring.isMember(tools.self.node))) this.#told.add(peer);
  }

  /** This node stands differently now: its peers have to be told. */
  standsAnew(): void {
    this.#told.clear();
  }

  /** This peer seems not to know it any more; false: it was not known to. */
  forgot(peer: string): boolean {
    return this.#told.delete(peer);
  }

  /** Whether this peer goes by the same seats, and knows how this node stands. */
  knows(peer: string): boolean {
    return this.#told.has(peer);
  }

  /** Peers that can be told, and do not know yet. */
  get untold(): string[] {
    const { links } = this.#parts.tools;
    return this.#peers.filter((peer) => !this.#told.has(peer) && links.isUp(peer));
  }

  get spoken(): string[] {
    return [...this.#words.keys()];
  }

  get silent(): string[] {
    return this.#peers.filter((peer) => !this.#words.has(peer));
  }

  /** Voters among those that have spoken. */
  get voters(): string[] {
    const { links } = this.#parts.tools;
    return this.#peers.filter((peer) => this.#words.has(peer) && links.isVoter(peer));
  }

  /** What speaks against the log of this node; undefined: nothing yet. */
  get doubt(): string | undefined {
    return [...this.#words.values()].find((word) => word !== '');
  }

  /** Somebody is silent, and not for long enough. */
  get isWaiting(): boolean {
    return this.silent.length > 0 && this.#nowMs - this.#silentSinceMs < SILENCE_MS;
  }

  get #peers(): string[] {
    const { ring, tools } = this.#parts;
    return ring.othersThan(tools.self.node);
  }

  get #nowMs(): number {
    return this.#parts.tools.clock.monotonicMs();
  }

  #wait(): void {
    this.#silentSinceMs = this.#nowMs;
  }
}
