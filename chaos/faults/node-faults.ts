/** Process, disk and clock faults of a node, or of all nodes in a zone. */
import { selectNodes } from '../../cluster/node-selection.js';
import { readinessAt, type Readiness } from '../../cluster/processes/readiness.js';
import { stutterText, stutterTimingOf, type StutterOptions } from '../../cluster/processes/stutter.js';
import { waitFor, waitUntil } from '../../cluster/processes/wait.js';
import { chaosState, setClock, setDisk } from '../../src/adapters/grpc/admin/chaos-client.js';
import { isFull } from '../../src/core/storage/disk-space.js';
import { FulcrumError, invalidArgument } from '../../src/core/errors.js';
import type { SpaceStats } from '../../src/core/live/node-stats.js';
import { checkOptions, type OptionNames } from '../../src/core/options/option-names.js';
import type { ChaosState, DiskFault } from '../../src/ports/chaos.js';
import type { Credentials } from '../../src/ports/tls.js';
import { credentialsOf, type ChaosTarget, type Fault, type ProcessState, type TargetNode } from './fault.js';
import { onNodeOrZone } from './zone-fault.js';

/** Returns a fault that kills the node with SIGKILL. Healing restarts it with its data. */
export function kill(target: ChaosTarget, nodeOrZone: string): Fault {
  return onNodeOrZone(target.targets, nodeOrZone, (id) => processFault(target, id, 'kill', 'down', 'start'));
}

/** Returns a fault that suspends the node with SIGSTOP, leaving its connections open. Healing resumes it. */
export function pause(target: ChaosTarget, nodeOrZone: string): Fault {
  return onNodeOrZone(target.targets, nodeOrZone, (id) => processFault(target, id, 'pause', 'paused', 'resume'));
}

/** Returns a fault that lets the node run for only part of each period, by default for 20 of every 200 ms. */
export function stutter(target: ChaosTarget, nodeOrZone: string, options: StutterOptions = {}): Fault {
  const { processes } = target;
  const timing = stutterTimingOf(options);
  if (processes.stutter === undefined) throw invalidArgument('Only the nodes of a Fulcrum cluster can stutter.');
  return onNodeOrZone(target.targets, nodeOrZone, (id) => {
    const isThere = (): boolean => {
      const active = processes.stutterOf?.(id);
      return active?.runMs === timing.runMs && active.periodMs === timing.periodMs;
    };
    return {
      description: `${id} ${stutterText(timing)}`,
      inject: async () => processes.stutter?.(id, timing),
      probe: () => Promise.resolve(isThere() ? undefined : `${id} does not stutter`),
      heal: async () => (isThere() ? processes.resume(id) : undefined),
    };
  });
}

/** Returns a fault that kills or pauses a node. `state` is the expected process state while the fault is active. */
function processFault(
  target: ChaosTarget,
  id: string,
  inject: 'kill' | 'pause',
  state: ProcessState,
  heal: 'start' | 'resume',
): Fault {
  const { processes } = target;
  // Check membership too: an unknown node is also reported as down, which would look like a successful kill.
  const isThere = (): boolean => target.targets.some((node) => node.id === id) && processes.state(id) === state;
  return {
    description: `${inject} ${id}`,
    inject: async () => (isThere() ? undefined : processes[inject](id)),
    probe: () => Promise.resolve(isThere() ? undefined : `${id} is ${processes.state(id)}`),
    heal: async () => (isThere() ? processes[heal](id) : undefined),
  };
}

/** Returns a fault that delays each of the node's disk writes by `writeDelayMs`. */
export function slowDisk(target: ChaosTarget, nodeOrZone: string, writeDelayMs: number): Fault {
  return onNodeOrZone(target.targets, nodeOrZone, (id) =>
    diskFault(target, id, { stalled: false, writeDelayMs }, `disk of ${id} ${writeDelayMs} ms slower`),
  );
}

/** Returns a fault that blocks the node's disk writes. They are neither synced nor acknowledged until it is healed. */
export function stalledDisk(target: ChaosTarget, nodeOrZone: string): Fault {
  return onNodeOrZone(target.targets, nodeOrZone, (id) =>
    diskFault(target, id, { stalled: true, writeDelayMs: 0 }, `disk of ${id} stalled`),
  );
}

/**
 * Returns a fault that makes the node measure no free space beyond its reserve, so it refuses writes that add data. The
 * real disk is not filled. Healing waits until the node accepts such writes again.
 */
export function fullDisk(target: ChaosTarget, nodeOrZone: string): Fault {
  return onNodeOrZone(target.targets, nodeOrZone, (id) => {
    const node = nodeAmong(target.targets, id);
    const fault = diskFault(target, id, { stalled: false, writeDelayMs: 0, full: true }, `disk of ${id} full`);
    return {
      ...fault,
      probe: async () =>
        (await fault.probe()) ?? ((await reportsFullDisk(node)) ? undefined : `${id} does not report a full disk`),
      async heal() {
        await fault.heal();
        if (target.processes.state(id) === 'running') await awaitDiskLevel(node, false);
      },
    };
  });
}

/**
 * How long to wait for a node to report that its disk is full, or no longer full. A node measures its free space once a
 * second.
 */
const DISK_LEVEL_WAIT_MS = 10_000;

/** Waits until the node reports that its disk is full, or that it is not. Returns false on timeout. */
export function awaitDiskLevel(node: Pick<TargetNode, 'http'>, full: boolean): Promise<boolean> {
  return waitUntil(async () => (await reportsFullDisk(node)) === full, DISK_LEVEL_WAIT_MS);
}

async function reportsFullDisk({ http }: Pick<TargetNode, 'http'>): Promise<boolean | undefined> {
  const readiness = await readinessAt<Readiness & { readonly disk?: SpaceStats }>(http);
  return readiness && isFull(readiness.disk?.level ?? 'ok');
}

function diskFault(target: ChaosTarget, id: string, fault: DiskFault, description: string): Fault {
  return inProcessFault(target, id, {
    description,
    inject: (address, credentials) => setDisk(address, fault, credentials),
    missing({ stalled, writeDelayMs, full = false }) {
      if (full !== (fault.full ?? false)) return `the disk of ${id} is ${full ? 'full' : 'not full'}`;
      const isThere = stalled === fault.stalled && writeDelayMs === fault.writeDelayMs;
      return isThere ? undefined : `the disk of ${id} is ${stalled ? 'stalled' : `${writeDelayMs} ms slower`}`;
    },
    heal: healDisk,
  });
}

/** How long a simulated power cut waits for a disk write to be in flight before it kills the node anyway. */
const WRITE_WAIT_MS = 2_000;

/**
 * Returns a fault that simulates power loss: it stalls the disk, then kills the node, so unsynced writes are lost.
 * Healing restarts the node with its synced data.
 */
export function powerCut(target: ChaosTarget, nodeOrZone: string): Fault {
  return onNodeOrZone(target.targets, nodeOrZone, (id) => nodePowerCut(target, id));
}

function nodePowerCut(target: ChaosTarget, id: string): Fault {
  const address = addressOf(target, id);
  const stalled = stalledDisk(target, id);
  const killed = kill(target, id);
  return {
    ...killed,
    description: `power cut of ${id}`,
    async inject() {
      await stalled.inject();
      const held = async (): Promise<number | undefined> =>
        (await chaosState(address, credentialsOf(target))).heldWrites || undefined;
      await waitFor(held, WRITE_WAIT_MS);
      await killed.inject();
    },
  };
}

export interface ClockSkewOptions {
  /** Milliseconds added to the node's clock; may be negative. Default: 0. */
  readonly offsetMs?: number | undefined;
  /** Clock drift in parts per million; a positive value makes the clock run fast. Default: 0. */
  readonly driftPpm?: number | undefined;
}

/**
 * A clock skew counts as confirmed at this fraction of the requested offset, because drift may have reduced the offset.
 */
const CONFIRMED_SKEW_FRACTION = 0.5;

const CLOCK_SKEW_OPTION_NAMES: OptionNames<ClockSkewOptions> = { offsetMs: true, driftPpm: true };

/**
 * Returns a fault that adds an offset or drift to the node's clock. Healing steps the clock back to the correct time.
 */
export function clockSkew(target: ChaosTarget, nodeOrZone: string, options: ClockSkewOptions): Fault {
  checkOptions('clockSkew', options, CLOCK_SKEW_OPTION_NAMES);
  return onNodeOrZone(target.targets, nodeOrZone, (id) => nodeClockSkew(target, id, options));
}

function nodeClockSkew(target: ChaosTarget, id: string, { offsetMs = 0, driftPpm = 0 }: ClockSkewOptions): Fault {
  return inProcessFault(target, id, {
    description: `clock of ${id} ${skewText(offsetMs, driftPpm)}`,
    inject: (address, credentials) => setClock(address, { offsetMs, driftPpm }, credentials),
    missing(state) {
      if (state.driftPpm !== driftPpm) return `the clock of ${id} drifts by ${state.driftPpm} ppm`;
      const isThere = Math.abs(state.clockErrorMs) >= Math.abs(offsetMs) * CONFIRMED_SKEW_FRACTION;
      return isThere ? undefined : `the clock of ${id} is wrong by ${state.clockErrorMs} ms`;
    },
    heal: healClock,
  });
}

function skewText(offsetMs: number, driftPpm: number): string {
  const parts = [
    ...(offsetMs === 0 ? [] : [formatClockOffset(offsetMs)]),
    ...(driftPpm === 0 ? [] : [`${driftPpm > 0 ? '+' : ''}${driftPpm / 10_000} %`]),
  ];
  return parts.join(', ') || 'right';
}

const TIME_UNITS = [
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Formats a clock offset, such as `+1 h`, `-10 min` or `+250 ms`. */
function formatClockOffset(ms: number): string {
  const [unit, size] = TIME_UNITS.find(([, unitMs]) => ms % unitMs === 0) ?? (['ms', 1] as const);
  return `${ms > 0 ? '+' : ''}${ms / size} ${unit}`;
}

interface InProcessFault {
  readonly description: string;
  readonly inject: (address: string, credentials?: Credentials) => Promise<unknown>;
  /** Returns undefined if the node's reported state confirms the fault, or else the reason why not. */
  readonly missing: (state: ChaosState) => string | undefined;
  readonly heal: (address: string, credentials?: Credentials) => Promise<unknown>;
}

/** Returns a fault that the node simulates internally. The node must have been started in chaos mode. */
function inProcessFault(
  target: ChaosTarget,
  id: string,
  { description, inject, missing, heal }: InProcessFault,
): Fault {
  const address = addressOf(target, id);
  const credentials = credentialsOf(target);
  return {
    description,
    async inject() {
      await inject(address, credentials);
    },
    probe: async () => missing(await chaosState(address, credentials)),
    async heal() {
      if (target.processes.state(id) === 'running') await heal(address, credentials);
    },
  };
}

const healDisk: InProcessFault['heal'] = (address, credentials) =>
  setDisk(address, { stalled: false, writeDelayMs: 0 }, credentials);
const healClock: InProcessFault['heal'] = (address, credentials) =>
  setClock(address, { offsetMs: 0, driftPpm: 0 }, credentials);

/** Returns a node's active clock and disk faults, or undefined if the node is not in chaos mode. */
export async function fetchNodeFaults(address: string, credentials?: Credentials): Promise<ChaosState | undefined> {
  try {
    return await chaosState(address, credentials);
  } catch (error) {
    if (error instanceof FulcrumError && error.code === 'INVALID_ARGUMENT') return undefined;
    throw error;
  }
}

/** Removes a node's clock and disk faults. */
export async function healNode(node: TargetNode, credentials?: Credentials): Promise<void> {
  const { address } = node;
  const state = await fetchNodeFaults(address, credentials);
  if (state === undefined) return;
  if (state.clockErrorMs !== 0 || state.driftPpm !== 0) await healClock(address, credentials);
  if (state.stalled || state.writeDelayMs !== 0 || state.full === true) await healDisk(address, credentials);
  if (state.full === true) await awaitDiskLevel(node, false);
}

/** Describes a node's active faults, or returns undefined if it has none. */
export function describeNodeFaults({
  clockErrorMs,
  driftPpm,
  stalled,
  writeDelayMs,
  full,
}: ChaosState): string | undefined {
  const text = [
    ...(clockErrorMs === 0 ? [] : [`clock ${clockErrorMs > 0 ? '+' : ''}${Math.round(clockErrorMs)} ms`]),
    ...(driftPpm === 0 ? [] : [`clock drifts ${driftPpm / 10_000} %`]),
    ...(stalled ? ['disk stalled'] : []),
    ...(full === true ? ['disk full'] : []),
    ...(writeDelayMs === 0 ? [] : [`disk ${writeDelayMs} ms slower`]),
  ];
  return text.length === 0 ? undefined : text.join(', ');
}

/** Returns the node's direct address, which bypasses the proxies. */
function addressOf({ targets }: ChaosTarget, id: string): string {
  return nodeAmong(targets, id).address;
}

/** Finds a node by id. Throws INVALID_ARGUMENT, listing the valid ids, if there is none. */
export function nodeAmong<Node extends { readonly id: string }>(nodes: readonly Node[], id: string): Node {
  return selectNodes(nodes, id)[0]!;
}
