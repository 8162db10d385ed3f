/**
 * A client that scans the cluster repeatedly by merging `list` replies from every node, as the SDK does with nodes
 * that cannot coordinate a scan. Each key that the merge skips enters the history as a read that found no value.
 */
import { rangeAfterKey, type KeyRange } from '../../../src/core/scan/key-range.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { ScanMerge, findUncoveredReplicaSet } from '../../../src/core/scan/scan-merge.js';
import type { Reply } from '../../../src/core/requests/request.js';
import type { Prng } from '../plan/prng.js';
import type { SimCluster } from './sim-cluster.js';
import type { SimNode } from './sim-node.js';
import type { Plan } from '../plan/plan.js';
import type { Moment, Recorder } from '../checkers/recorder.js';
import { checkScan, omitsLinearizably } from '../checkers/scan-checker.js';

export interface SimListingOptions {
  readonly plan: Plan;
  readonly recorder: Recorder;
  readonly name: string;
  readonly cluster: SimCluster;
  readonly random: Prng;
  /** Keys that exist for the entire run. */
  readonly lasting: readonly string[];
  /** The number of records that a node examines per page. */
  readonly pageRecords: number;
  readonly trace: (line: string) => void;
}

const RANGE: KeyRange = { from: '', to: '', reverse: false };
const ANSWER_MS = 400;
const PAUSE_MS = 25;
/** Bounds the length of the history when the other clients are slow. */
const RECORDED_SCANS_MAX = 150;

export class SimListing {
  readonly #options: SimListingOptions;
  #merge: ScanMerge;
  /** The membership that the current scan assumes. Nodes at another epoch reject its requests. */
  #view!: { readonly ring: Ring; readonly epoch: number };
  #began!: Moment;
  #lost = new Set<string>();
  #shown: string[] = [];
  #stopped = false;
  /** The number of completed scans. */
  completed = 0;

  constructor(options: SimListingOptions) {
    this.#options = options;
    this.#merge = this.#newMerge();
  }

  start(): void {
    this.#began = this.#options.recorder.moment();
    this.#step();
  }

  stop(): void {
    this.#stopped = true;
  }

  #newMerge(): ScanMerge {
    const { layout, epoch } = this.#options.cluster.membershipView;
    const ring = new Ring({ ...layout, move: null });
    ring.setMembership(layout);
    this.#view = { ring, epoch };
    this.#lost = new Set();
    this.#shown = [];
    return new ScanMerge(Object.keys(layout.addresses), RANGE, (key) => ring.replicasOf(key));
  }

  #step(): void {
    if (this.#stopped) return;
    for (let next = this.#merge.next(); next !== undefined; next = this.#merge.next()) this.#shown.push(next.key);
    if (this.#merge.isDone) this.#checkResult();
    else this.#feed();
  }

  #feed(): void {
    const { awaitingPage: hungry } = this.#merge;
    let left = hungry.length;
    for (const name of hungry) {
      this.#ask(name, (reply) => {
        if (reply?.kind === 'keys') this.#merge.add(name, reply);
        else {
          this.#lost.add(name);
          this.#merge.lose(name);
        }
        left -= 1;
        if (left > 0) return;
        // If too many nodes failed, keys could be missing. Abort the scan, as the SDK does, and start over.
        if (findUncoveredReplicaSet(this.#view.ring.replicaSets, this.#lost, 'QUORUM') !== undefined)
          this.#restart('refused');
        else this.#step();
      });
    }
  }

  /** Requests a node's next page. Calls `done` exactly once, with undefined on timeout. */
  #ask(name: string, done: (reply: Reply | undefined) => void): void {
    const { cluster, random, pageRecords } = this.#options;
    const { scheduler } = cluster;
    const node: SimNode = cluster.node(name);
    const before = this.#merge.throughOf(name);
    const range = before === undefined ? RANGE : rangeAfterKey(RANGE, before);
    let isOver = false;
    const end = (reply: Reply | undefined): void => {
      if (isOver) return;
      isOver = true;
      done(reply);
    };
    scheduler.atTime(ANSWER_MS, undefined, () => {
      end(undefined);
    });
    scheduler.after(random.around(1), node.host, () => {
      node.execute(
        { kind: 'list', ...range, limit: pageRecords, members: this.#view.epoch, timeoutMs: ANSWER_MS },
        (reply) => {
          scheduler.after(random.around(1), undefined, () => {
            end(reply);
          });
        },
      );
    });
  }

  #checkResult(): void {
    checkScan(RANGE, this.#shown, this.#options.lasting);
    this.completed += 1;
    this.#recordOmissions();
    this.#restart('complete');
  }

  #recordOmissions(): void {
    const { plan, recorder, name } = this.#options;
    if (!omitsLinearizably(plan) || this.completed > RECORDED_SCANS_MAX) return;
    for (const key of plan.keys.filter((one) => !this.#shown.includes(one)))
      recorder.read({ process: `${name}.${this.completed}/${key}`, key, kind: 'get' }, this.#began, 'absent');
  }

  #restart(what: string): void {
    const { cluster, random, trace } = this.#options;
    trace(`scan ${what}: ${this.#shown.join()}`);
    this.#merge = this.#newMerge();
    cluster.scheduler.atTime(random.around(PAUSE_MS), undefined, () => this.start());
  }
}
