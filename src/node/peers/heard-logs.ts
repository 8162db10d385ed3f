/**
 * How far this node has heard each other one's log to reach, and from which process (PROTOCOL.md rule 2a). It is written
 * with the next commit: whatever that commit makes durable may rest on what was heard.
 */
import { doubtOf, type HeardLog } from '../../core/members/log-mark.js';
import type { ProcessId } from '../../core/register/ballot.js';
import type { LinkEnd } from '../../ports/peers.js';

/** Of a frame that does not show under which seats it was sent. */
export const NO_EPOCH = 0;

export class HeardLogs {
  readonly #self: string;
  readonly #logs: Map<string, HeardLog>;
  /** The process of each node that may be listened to. */
  readonly #present = new Map<string, string>();
  /** Processes of which a later one has been met. */
  readonly #gone = new Set<string>();
  /**
   * Nodes whose log was replaced while their process may be a dead one, heard late, whose positions are those of the old log;
   * with the epoch of the seats that such a process cannot have known.
   */
  readonly #replacedIn = new Map<string, number>();
  /** The logs that the newest seats name, which may still be on their way to the disk. */
  #expected: ReadonlyMap<string, string> = new Map();
  #isWritten = true;

  /** `logs`: as they were written by an earlier process. */
  constructor(self: string, logs: Readonly<{ [node: string]: HeardLog }>) {
    this.#self = self;
    this.#logs = new Map(Object.entries(logs));
  }

  /** Rule 2b: from here on nothing counts that an earlier process of its node says. False: this is such a one. */
  met({ process: { node, incarnation }, log }: LinkEnd): boolean {
    if (this.#gone.has(incarnation)) return false;
    const before = this.#present.get(node);
    if (before !== undefined && before !== incarnation) this.#gone.add(before);
    this.#present.set(node, incarnation);
    if (
      this.doubt({ process: { node, incarnation }, log }) === undefined &&
      this.#logs.get(node)?.incarnation !== incarnation
    ) {
      this.#replacedIn.delete(node);
      this.#note(node, { log: log.log, position: log.position, incarnation });
    }
    return true;
  }

  isPresent({ node, incarnation }: ProcessId): boolean {
    return this.#present.get(node) === incarnation;
  }

  /** The log of a process that has been met reaches up to here. `epoch`: of seats that held before it said so. */
  heard({ node, incarnation }: ProcessId, position: number, epoch: number): void {
    if (epoch < (this.#replacedIn.get(node) ?? NO_EPOCH)) return;
    this.#replacedIn.delete(node);
    const known = this.#logs.get(node);
    if (known?.incarnation === incarnation && position > known.position)
      this.#note(node, { log: known.log, position, incarnation });
  }

  /** What speaks against a process that has been met; undefined: nothing. */
  doubt({ process: { node, incarnation }, log }: LinkEnd): string | undefined {
    const known = this.#logs.get(node);
    return known === undefined || known.incarnation === incarnation ? undefined : doubtOf(log, this.#self, known);
  }

  /** The cluster has taken this log in the place of the one before, in this epoch of the seats at the earliest. */
  replaced(node: string, log: string, epoch: number): void {
    if (this.#logs.get(node)?.log === log) return;
    this.#replacedIn.set(node, epoch);
    this.#note(node, { log, position: 0, incarnation: this.#present.get(node) ?? '' });
  }

  /**
   * These logs are about to take the place of others. That is written with the seats that say so: a process that found the
   * seats without it would hold the old log against a node that has learnt all.
   */
  expect(logs: ReadonlyMap<string, string>): void {
    this.#expected = logs;
    this.#isWritten = false;
  }

  /** What is to be written with whatever is written next; undefined: it was. */
  unwritten(): { readonly [node: string]: HeardLog } | undefined {
    if (this.#isWritten) return undefined;
    this.#isWritten = true;
    const logs = new Map(this.#logs);
    for (const [node, log] of this.#expected)
      if (logs.get(node)?.log !== log) logs.set(node, { log, position: 0, incarnation: '' });
    return Object.fromEntries(logs);
  }

  #note(node: string, log: HeardLog): void {
    this.#logs.set(node, log);
    this.#isWritten = false;
  }
}
