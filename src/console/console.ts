/** The console's logic, independent of HTTP: polls the cluster, publishes its state and runs operator actions. */
import { invalidArgument, permanentRefusal } from '../core/errors.js';
import type { LiveSample } from '../core/live/live-sample.js';
import type { Timer } from '../ports/clock.js';
import type { ConsoleView, Control, LevelMetrics, LoadSettings, PerLevel, ChartSample } from './api.js';
import { Canary } from './canary.js';
import { ClusterMonitor } from './cluster-monitor.js';
import { Controls } from './controls.js';
import { DemoSpike } from './demo-spike.js';
import { EventFeed } from './event-feed.js';
import { demoTable, trafficTable } from './figures/level-table.js';
import { sidesOf } from './partition-sides.js';
import { LevelStats, counterfactualViewOf } from './level-stats.js';
import { perLevel } from '../core/level.js';
import { LoadGenerator } from './load-generator.js';
import type { PinnedClient, ConsoleClock, ConsoleCluster, HistoryChecker, SavedPolicy } from './ports.js';
import { expectedGuarantee, explainMissedGuarantee } from './guarantee-explanations.js';
import type { TourCluster } from './tour/step-types.js';
import { Tour } from './tour/tour.js';
import { TrafficStats } from './traffic-stats.js';
import { zonesOf } from './zones.js';

const POLL_INTERVAL_MS = 400;
/** Polling interval while an operator action is running. */
const FAST_POLL_INTERVAL_MS = 100;
const SECOND_MS = 1_000;
/**
 * Interval for the less frequent work: polling the policy, write conflicts, and clock and disk faults, and checking
 * linearizability.
 */
const DETAILS_POLL_INTERVAL_MS = 2_000;
/** Maximum time that `close` waits for the tour's changes to be undone. */
const CLOSE_TIMEOUT_MS = 10_000;

const NOT_ADMIN_MESSAGE =
  'This needs the admin permission on all keys. Nothing was done. Start the console as an administrator.';
const TOUR_NEEDS_LOAD_MESSAGE =
  'The tour writes keys, and the demo load is off. Nothing was done. Turn on the demo load first.';
const SPIKE_NEEDS_LOAD_MESSAGE =
  'A spike writes keys, and the demo load is off. Nothing was done. Turn on the demo load first.';

export interface ConsoleDeps {
  readonly cluster: ConsoleCluster;
  readonly judge: HistoryChecker;
  readonly clock: ConsoleClock;
  readonly random: () => number;
  /** Undefined for a remote cluster, on which the tour cannot run. */
  readonly savedPolicy: SavedPolicy | undefined;
  /** A standalone console starts with the demo load off, and refuses the tour until the load is on. */
  readonly isStandalone?: boolean | undefined;
}

interface ConsoleListener {
  view(view: ConsoleView): void;
  second(second: ChartSample): void;
  traffic?(second: ChartSample): void;
}

/** Polls the cluster and generates load only while there is at least one listener. Always records traffic. */
export class Console {
  readonly #events: EventFeed;
  readonly #stats = new LevelStats();
  readonly #traffic = new TrafficStats();
  readonly #trafficTimer: Timer;
  readonly #load: LoadGenerator;
  readonly #spike: DemoSpike;
  readonly #canary: Canary;
  readonly #controls: Controls;
  readonly #monitor: ClusterMonitor;
  readonly #tour: Tour;
  readonly #listeners = new Set<ConsoleListener>();
  readonly #timers: Timer[] = [];
  /** Read once a second, because merging the nodes' statistics is too costly for each request of the demo load. */
  #slowNode: string | undefined;
  /** Tail of the promise chain that serializes operator actions. */
  #lastControl: Promise<void> = Promise.resolve();

  constructor(private readonly deps: ConsoleDeps) {
    const { cluster, clock, random, judge, savedPolicy } = deps;
    this.#trafficTimer = clock.every(SECOND_MS, () => this.#publishTrafficSample());
    this.#events = new EventFeed(clock);
    this.#controls = new Controls({ cluster, eventFeed: this.#events, refresh: () => this.#pollAll() });
    this.#monitor = new ClusterMonitor(cluster, clock, this.#controls);
    const callers = cluster.nodes.map(({ id }) => cluster.caller(id));
    const slowNode = (): string | undefined => this.#slowNode;
    this.#load = new LoadGenerator({ callers, slowNode, stats: this.#stats, eventFeed: this.#events, clock, random });
    this.#spike = new DemoSpike(cluster);
    this.#canary = new Canary({ callers, judge, clock, random });
    if (deps.isStandalone === true) this.#setLoad({ ...this.#load.settings, running: false });
    this.#tour = new Tour({
      stage: this.#createTourCluster(callers),
      clock,
      savedPolicy,
      changed: () => this.#publish(),
      enqueueAction: (work) => this.#enqueue(work),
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

  history(): ChartSample[] {
    return this.#stats.history();
  }

  trafficHistory(): readonly ChartSample[] {
    return this.#traffic.history;
  }

  /** Records one second of a node's statistics. */
  addSample(sample: LiveSample): void {
    this.#traffic.add(sample);
  }

  view(): ConsoleView {
    const nowMs = this.deps.clock.wallMs();
    const clusterView = this.#monitor.view();
    const { seconds, levels } = this.#stats.summary(nowMs);
    const live = this.deps.cluster.live();
    const source = { live, traffic: this.#traffic, zones: zonesOf(this.deps.cluster.nodes) };
    const traffic = this.#traffic.summaryOf();
    const figures = trafficTable(source);
    const promisesOf = (metrics: PerLevel<LevelMetrics>, hasWritesAtOne: boolean): ConsoleView['promises'] =>
      perLevel((level) => ({
        guarantee: expectedGuarantee(level, clusterView.cluster.policy),
        reasons: explainMissedGuarantee(level, metrics[level], { ...clusterView.cluster, hasWritesAtOne }),
      }));
    // The demo load uses each key at one level only, so its writes at ONE never affect another level.
    const hasWritesAtOne = !this.#load.settings.running && traffic.ONE.writeLatency?.p50Ms !== undefined;
    return {
      nowMs,
      ...clusterView,
      cluster: { ...clusterView.cluster, isStandalone: this.deps.isStandalone === true },
      load: this.#load.settings,
      spike: this.#spike.view,
      measuredSeconds: seconds,
      levels,
      promises: promisesOf(levels, false),
      figures: demoTable(source, this.#stats, nowMs),
      traffic: {
        levels: traffic,
        promises: promisesOf(traffic, hasWritesAtOne),
        silent: live.nodes.filter(({ state }) => state === 'silent').map(({ node, address }) => node ?? address),
        figures,
        tradeOff: figures.headline,
      },
      wouldHave: counterfactualViewOf(live),
      recent: this.#events.recent(),
      canary: this.#canary.view(),
      tour: this.#tour.view(),
    };
  }

  /** Returns an up-to-date view, polling first if background polling is stopped. */
  async freshView(): Promise<ConsoleView> {
    if (this.#listeners.size === 0) await this.#pollAll();
    return this.view();
  }

  /**
   * Runs an operator action and resolves when the view reflects it. Actions run in order, except that `heal` skips the
   * queue. Rejects with a FulcrumError.
   */
  async control(control: Control): Promise<void> {
    if (this.deps.cluster.nodes.length === 0) throw permanentRefusal('PERMISSION_DENIED', NOT_ADMIN_MESSAGE);
    switch (control.do) {
      case 'tour-stay':
        return this.#tour.heartbeat(control.page);
      case 'tour-leave':
        return this.#tour.leave(control.page);
      case 'tour':
        // The tour cuts links, so fail early if the cluster has no fault-injection proxies.
        this.#controls.requireLinks();
        if (this.deps.isStandalone === true && !this.#load.settings.running)
          throw invalidArgument(TOUR_NEEDS_LOAD_MESSAGE);
        this.#tour.heartbeat(control.page);
        return this.#enqueue(() => this.#tour.perform(control.step));
      case 'load':
        return this.#enqueue(async () => this.#setLoad(control.settings));
      case 'spike':
        if (!this.#load.settings.running) throw invalidArgument(SPIKE_NEEDS_LOAD_MESSAGE);
        this.#spike.start();
        this.#events.done('spike started');
        return this.#publish();
      case 'heal':
        // Remove faults without waiting for queued actions, because one of them may be blocked by those very faults.
        return this.#enqueue(() => this.#controls.heal(), Promise.resolve());
      default:
        return this.#enqueue(() => this.#controls.perform(control));
    }
  }

  /** Stops background work and undoes the tour's changes. Emits a warning if that fails or times out. */
  async close(): Promise<void> {
    this.#trafficTimer.cancel();
    this.#listeners.clear();
    this.#stop();
    const late = this.deps.clock
      .sleep(CLOSE_TIMEOUT_MS)
      .then(() => `Undoing the tour's changes timed out after ${CLOSE_TIMEOUT_MS} ms.`);
    const detail = await Promise.race([this.#tour.end(), late]).catch(String);
    if (detail === undefined) return;
    const message = "The tour's changes were not undone. Run `fulcrum chaos heal` and check `fulcrum policy`.";
    process.emitWarning(message, { code: 'FULCRUM_TOUR_NOT_UNDONE', detail });
  }

  #enqueue(work: () => Promise<void>, before = this.#lastControl): Promise<void> {
    const done = before.then(async () => {
      const fastPoll = this.deps.clock.every(FAST_POLL_INTERVAL_MS, () => void this.#poll());
      try {
        await work();
      } finally {
        fastPoll.cancel();
        await this.#pollAll();
      }
    });
    this.#lastControl = Promise.allSettled([this.#lastControl, done]).then(() => undefined);
    return done;
  }

  /**
   * Applies the demo load's settings. The live linearizability check also writes to the cluster, so it starts and stops
   * with the load.
   */
  #setLoad(settings: LoadSettings): void {
    this.#load.settings = settings;
    if (settings.running && this.#listeners.size > 0) this.#canary.start();
    else this.#canary.stop();
    if (!settings.running) this.#spike.stop();
  }

  #publishTrafficSample(): void {
    const live = this.deps.cluster.live();
    this.#slowNode = live.slowNode?.node;
    const second = this.#traffic.closeSecond(this.deps.clock.wallMs(), sidesOf(live));
    if (second !== undefined) for (const listener of this.#listeners) listener.traffic?.(second);
  }

  #start(): void {
    const every = (ms: number, work: () => void | Promise<void>): void => {
      this.#timers.push(this.deps.clock.every(ms, () => void Promise.resolve(work()).catch(() => undefined)));
    };
    every(POLL_INTERVAL_MS, () => this.#poll());
    every(DETAILS_POLL_INTERVAL_MS, () => this.#monitor.pollDetails());
    every(DETAILS_POLL_INTERVAL_MS, () => this.#canary.judge());
    every(SECOND_MS, () => {
      const second = this.#stats.closeSecond(this.deps.clock.wallMs(), this.#traffic.sides);
      for (const listener of this.#listeners) listener.second(second);
      this.#publish();
    });
    this.#load.start();
    if (this.#load.settings.running) this.#canary.start();
    void this.#pollAll();
  }

  #stop(): void {
    for (const timer of this.#timers.splice(0)) timer.cancel();
    this.#load.stop();
    this.#spike.stop();
    this.#canary.stop();
  }

  #publish(): void {
    const view = this.view();
    for (const listener of this.#listeners) listener.view(view);
  }

  async #pollAll(): Promise<void> {
    await this.#monitor.pollNodesAndLinks();
    await this.#monitor.pollDetails();
    this.#publish();
  }

  /** Polls nodes and links, and publishes immediately if anything except round-trip times has changed. */
  async #poll(): Promise<void> {
    const shape = (): string => {
      const { links, ...rest } = this.#monitor.view();
      return JSON.stringify([rest, links.map(({ state, fault }) => [state, fault])]);
    };
    const before = shape();
    await this.#monitor.pollNodesAndLinks();
    if (shape() !== before) this.#publish();
  }

  /**
   * Builds the cluster interface for the guided tour. It uses the same controls as an operator, so the console displays
   * the tour's actions.
   */
  #createTourCluster(callers: readonly PinnedClient[]): TourCluster {
    const { nodes, operator } = this.deps.cluster;
    return {
      nodes: nodes.map(({ id }) => id),
      caller: (node) => callers.find((one) => one.node === node)!,
      isolate: (apart) => this.#controls.isolate(apart),
      heal: () => this.#controls.heal(),
      changePolicy: (policy) => this.#controls.changePolicy(policy),
      operator,
      clock: this.deps.clock,
    };
  }
}
