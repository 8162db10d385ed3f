/** The console's logic, independent of HTTP: polls the cluster, publishes its state and runs operator actions. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConsoleView, Control, SecondView } from './api.js';
import { Canary } from './canary.js';
import { ClusterPicture } from './cluster-picture.js';
import { Controls } from './controls.js';
import { Happenings } from './happenings.js';
import { LevelStats, wouldHaveOf } from './level-stats.js';
import { perLevel } from '../core/level.js';
import { LoadGenerator } from './load-generator.js';
import type { NodeCaller, ConsoleClock, ConsoleCluster, Judge, PolicyNote } from './ports.js';
import { promiseOf, reasonsOf } from './reasons.js';
import type { TourStage } from './tour/stage.js';
import { Tour } from './tour/tour.js';

const LOOK_EVERY_MS = 400;
/** Polling interval while an operator action is running. */
const LOOK_OFTEN_MS = 100;
const SECOND_MS = 1_000;
/** Interval for polling the policy, conflict ledger, clocks and disks, and for checking the canary. */
const INQUIRE_EVERY_MS = 2_000;
/** Maximum time that `close` waits for the tour's changes to be undone. */
const END_WITHIN_MS = 10_000;

export interface ConsoleParts {
  readonly cluster: ConsoleCluster;
  readonly judge: Judge;
  readonly clock: ConsoleClock;
  readonly random: () => number;
  readonly policyNote: PolicyNote;
}

interface ConsoleListener {
  view(view: ConsoleView): void;
  second(second: SecondView): void;
}

/** Polls the cluster and generates load only while there is at least one listener. */
export class Console {
  readonly #happenings: Happenings;
  readonly #stats = new LevelStats();
  readonly #load: LoadGenerator;
  readonly #canary: Canary;
  readonly #controls: Controls;
  readonly #picture: ClusterPicture;
  readonly #tour: Tour;
  readonly #listeners = new Set<ConsoleListener>();
  readonly #timers: NodeJS.Timeout[] = [];
  /** Tail of the promise chain that serializes operator actions. */
  #lastControl: Promise<void> = Promise.resolve();

  constructor(private readonly parts: ConsoleParts) {
    const { cluster, clock, random, judge, policyNote } = parts;
    this.#happenings = new Happenings(clock);
    this.#controls = new Controls({ cluster, happenings: this.#happenings, look: () => this.#lookAtAll() });
    this.#picture = new ClusterPicture(cluster, clock, this.#controls);
    const callers = cluster.nodes.map(({ id }) => cluster.caller(id));
    this.#load = new LoadGenerator({ callers, stats: this.#stats, happenings: this.#happenings, clock, random });
    this.#canary = new Canary({ callers, judge, clock, random });
    this.#tour = new Tour({
      stage: this.#stage(callers),
      note: policyNote,
      changed: () => this.#publish(),
      inTurn: (work) => this.#inTurn(work),
    });
  }

  /** Subscribes to updates and returns an unsubscribe function. */
  listen(listener: ConsoleListener): () => void {
    this.#listeners.add(listener);
    if (this.#listeners.size === 1) this.#start();
    return () => {
      if (this.#listeners.delete(listener) && this.#listeners.size === 0) this.#stop();
    };
  }

  history(): SecondView[] {
    return this.#stats.history();
  }

  view(): ConsoleView {
    const nowMs = this.parts.clock.wallMs();
    const picture = this.#picture.view();
    const { seconds, levels } = this.#stats.summary(nowMs);
    return {
      nowMs,
      ...picture,
      load: this.#load.settings,
      measuredSeconds: seconds,
      levels,
      promises: perLevel((level) => ({
        guarantee: promiseOf(level, picture.cluster.policy),
        reasons: reasonsOf(level, levels[level], picture.cluster),
      })),
      wouldHave: wouldHaveOf(this.parts.cluster.live()),
      recent: this.#happenings.recent(),
      canary: this.#canary.view(),
      tour: this.#tour.view(),
    };
  }

  /** Returns an up-to-date view, polling first if background polling is stopped. */
  async freshView(): Promise<ConsoleView> {
    if (this.#listeners.size === 0) await this.#lookAtAll();
    return this.view();
  }

  /**
   * Runs an operator action and resolves when the view reflects it. Actions run in order, except that `heal` skips the
   * queue. Rejects with a FulcrumError.
   */
  async control(control: Control): Promise<void> {
    switch (control.do) {
      case 'tour-stay':
        return this.#tour.stay(control.page);
      case 'tour-leave':
        return this.#tour.leave(control.page);
      case 'tour':
        // The tour cuts links, so fail early if the cluster has no fault-injection proxies.
        this.#controls.needLinks();
        this.#tour.stay(control.page);
        return this.#inTurn(() => this.#tour.perform(control.step));
      case 'load':
        return this.#inTurn(async () => void (this.#load.settings = control.settings));
      case 'heal':
        // Skip the queue: an earlier action may be waiting for a majority that only healing can restore.
        return this.#inTurn(() => this.#controls.heal(), Promise.resolve());
      default:
        return this.#inTurn(() => this.#controls.perform(control));
    }
  }

  /** Stops background work and undoes the tour's changes. Emits a warning if that fails or times out. */
  async close(): Promise<void> {
    this.#listeners.clear();
    this.#stop();
    const late = sleep(END_WITHIN_MS, `No answer within ${END_WITHIN_MS} ms.`, { ref: false });
    const detail = await Promise.race([this.#tour.end(), late]).catch(String);
    if (detail === undefined) return;
    const message = "The tour's changes were not undone. Run `fulcrum chaos heal` and check `fulcrum policy`.";
    process.emitWarning(message, { code: 'FULCRUM_TOUR_NOT_UNDONE', detail });
  }

  #inTurn(work: () => Promise<void>, before = this.#lastControl): Promise<void> {
    const done = before.then(async () => {
      const often = setInterval(() => void this.#look(), LOOK_OFTEN_MS);
      try {
        await work();
      } finally {
        clearInterval(often);
        await this.#lookAtAll();
      }
    });
    this.#lastControl = Promise.allSettled([this.#lastControl, done]).then(() => undefined);
    return done;
  }

  #start(): void {
    const every = (ms: number, work: () => void | Promise<void>): void => {
      this.#timers.push(setInterval(() => void Promise.resolve(work()).catch(() => undefined), ms).unref());
    };
    every(LOOK_EVERY_MS, () => this.#look());
    every(INQUIRE_EVERY_MS, () => this.#picture.inquire());
    every(INQUIRE_EVERY_MS, () => this.#canary.judge());
    every(SECOND_MS, () => {
      const second = this.#stats.closeSecond(this.parts.clock.wallMs());
      for (const listener of this.#listeners) listener.second(second);
      this.#publish();
    });
    this.#load.start();
    this.#canary.start();
    void this.#lookAtAll();
  }

  #stop(): void {
    for (const timer of this.#timers.splice(0)) clearInterval(timer);
    this.#load.stop();
    this.#canary.stop();
  }

  #publish(): void {
    const view = this.view();
    for (const listener of this.#listeners) listener.view(view);
  }

  async #lookAtAll(): Promise<void> {
    await this.#picture.look();
    await this.#picture.inquire();
    this.#publish();
  }

  /** Polls nodes and links, and publishes immediately if anything except round-trip times has changed. */
  async #look(): Promise<void> {
    const shape = (): string => {
      const { links, ...rest } = this.#picture.view();
      return JSON.stringify([rest, links.map(({ state, fault }) => [state, fault])]);
    };
    const before = shape();
    await this.#picture.look();
    if (shape() !== before) this.#publish();
  }

  /** Routes the tour's actions through the operator controls, so that they appear in the view. */
  #stage(callers: readonly NodeCaller[]): TourStage {
    const { nodes, operator } = this.parts.cluster;
    return {
      nodes: nodes.map(({ id }) => id),
      caller: (node) => callers.find((one) => one.node === node)!,
      drawApart: (apart) => this.#controls.drawApart(apart),
      heal: () => this.#controls.heal(),
      changePolicy: (policy) => this.#controls.changePolicy(policy),
      operator,
      clock: this.parts.clock,
    };
  }
}
