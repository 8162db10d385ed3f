/** What goes wrong in one node: its process, its disk and its clock. */
import { waitFor } from '../../cluster/processes/wait.js';
import { chaosState, setClock, setDisk } from '../../src/adapters/grpc/admin/chaos-client.js';
import { FulcrumError, invalidArgument } from '../../src/core/errors.js';
import { checkOptions, type OptionNames } from '../../src/core/option-names.js';
import type { ChaosState, DiskFault } from '../../src/ports/chaos.js';
import type { Credentials } from '../../src/ports/tls.js';
import { credentialsOf, type ChaosTarget, type Fault, type ProcessState } from './fault.js';

/** kill -9: the process gets no chance to do anything. Healing starts it again with its data. */
export function kill(target: ChaosTarget, id: string): Fault {
  return processFault(target, id, 'kill', 'down', 'start');
}

/** SIGSTOP: the process keeps its connections and answers nothing. Healing lets it go on. */
export function pause(target: ChaosTarget, id: string): Fault {
  return processFault(target, id, 'pause', 'paused', 'resume');
}

/** `state`: of the process under this fault. */
function processFault(
  target: ChaosTarget,
  id: string,
  inject: 'kill' | 'pause',
  state: ProcessState,
  heal: 'start' | 'resume',
): Fault {
  const { processes } = target;
  // A node that is not a member has no process, which must not count as killed.
  const isThere = (): boolean => target.targets.some((node) => node.id === id) && processes.state(id) === state;
  return {
    description: `${inject} ${id}`,
    inject: async () => (isThere() ? undefined : processes[inject](id)),
    probe: () => Promise.resolve(isThere() ? undefined : `${id} is ${processes.state(id)}`),
    heal: async () => (isThere() ? processes[heal](id) : undefined),
  };
}

/** Every write takes longer, and those who asked for it wait with it. */
export function slowDisk(target: ChaosTarget, id: string, writeDelayMs: number): Fault {
  return diskFault(target, id, { stalled: false, writeDelayMs }, `disk of ${id} ${writeDelayMs} ms slower`);
}

/** Writes stand still, unsynced and unanswered, until the disk is healed. */
export function stalledDisk(target: ChaosTarget, id: string): Fault {
  return diskFault(target, id, { stalled: true, writeDelayMs: 0 }, `disk of ${id} stands still`);
}

function diskFault(target: ChaosTarget, id: string, fault: DiskFault, description: string): Fault {
  return innerFault(target, id, {
    description,
    inject: (address, credentials) => setDisk(address, fault, credentials),
    missing({ stalled, writeDelayMs }) {
      const isThere = stalled === fault.stalled && writeDelayMs === fault.writeDelayMs;
      return isThere ? undefined : `the disk of ${id} is ${stalled ? 'stalled' : `${writeDelayMs} ms slower`}`;
    },
    heal: healDisk,
  });
}

/** Where nothing is written meanwhile, nothing is lost, and that is as good a power cut. */
const WRITES_PATIENCE_MS = 2_000;

/**
 * A node loses its power while writes are on their way to its disk: they stand still, unsynced, and then the process is
 * killed with them in its memory. Healing starts it again with what had been synced.
 */
export function powerCut(target: ChaosTarget, id: string): Fault {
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
      await waitFor(held, WRITES_PATIENCE_MS);
      await killed.inject();
    },
  };
}

export interface ClockSkewOptions {
  /** Added to the node's clock, in milliseconds; below zero it is behind. */
  readonly offsetMs?: number | undefined;
  /** How much too fast it runs, in millionths. */
  readonly driftPpm?: number | undefined;
}

/** Share of the asked offset at which a clock counts as skewed; a drift goes on meanwhile. */
const TOLERANCE = 0.5;

const CLOCK_SKEW: OptionNames<ClockSkewOptions> = { offsetMs: true, driftPpm: true };

/** The node's clock is ahead or behind, or runs too fast or too slow; those of the others stay right. Set right, it jumps. */
export function clockSkew(target: ChaosTarget, id: string, options: ClockSkewOptions): Fault {
  checkOptions('clockSkew', options, CLOCK_SKEW);
  const { offsetMs = 0, driftPpm = 0 } = options;
  return innerFault(target, id, {
    description: `clock of ${id} ${skewText(offsetMs, driftPpm)}`,
    inject: (address, credentials) => setClock(address, { offsetMs, driftPpm }, credentials),
    missing(state) {
      if (state.driftPpm !== driftPpm) return `${id} drifts by ${state.driftPpm} millionths`;
      const isThere = Math.abs(state.clockErrorMs) >= Math.abs(offsetMs) * TOLERANCE;
      return isThere ? undefined : `the clock of ${id} is wrong by ${state.clockErrorMs} ms`;
    },
    heal: healClock,
  });
}

function skewText(offsetMs: number, driftPpm: number): string {
  const parts = [
    ...(offsetMs === 0 ? [] : [spanText(offsetMs)]),
    ...(driftPpm === 0 ? [] : [`${driftPpm > 0 ? '+' : ''}${driftPpm / 10_000} %`]),
  ];
  return parts.join(', ') || 'right';
}

const UNITS = [
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** `+1 h`, `-10 min`, `+250 ms`. */
function spanText(ms: number): string {
  const [unit, size] = UNITS.find(([, whole]) => ms % whole === 0) ?? (['ms', 1] as const);
  return `${ms > 0 ? '+' : ''}${ms / size} ${unit}`;
}

interface InnerFault {
  readonly description: string;
  readonly inject: (address: string, credentials?: Credentials) => Promise<unknown>;
  /** What is missing of the effect in the state that the node reports; undefined: nothing. */
  readonly missing: (state: ChaosState) => string | undefined;
  readonly heal: (address: string, credentials?: Credentials) => Promise<unknown>;
}

/** A fault that the node itself feigns. One that was not started for chaos refuses. */
function innerFault(target: ChaosTarget, id: string, { description, inject, missing, heal }: InnerFault): Fault {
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

const healDisk: InnerFault['heal'] = (address, credentials) =>
  setDisk(address, { stalled: false, writeDelayMs: 0 }, credentials);
const healClock: InnerFault['heal'] = (address, credentials) =>
  setClock(address, { offsetMs: 0, driftPpm: 0 }, credentials);

/** What is wrong inside a node, whoever made it so; undefined for one that was not started for chaos, so that nothing can be wrong with it. */
export async function nodeHealth(address: string, credentials?: Credentials): Promise<ChaosState | undefined> {
  try {
    return await chaosState(address, credentials);
  } catch (error) {
    if (error instanceof FulcrumError && error.code === 'INVALID_ARGUMENT') return undefined;
    throw error;
  }
}

/** Sets the clock right and makes the disk healthy. */
export async function healNode(address: string, credentials?: Credentials): Promise<void> {
  const state = await nodeHealth(address, credentials);
  if (state === undefined) return;
  if (state.clockErrorMs !== 0 || state.driftPpm !== 0) await healClock(address, credentials);
  if (state.stalled || state.writeDelayMs !== 0) await healDisk(address, credentials);
}

/** What is wrong, in words; undefined: nothing. */
export function healthText({ clockErrorMs, driftPpm, stalled, writeDelayMs }: ChaosState): string | undefined {
  const said = [
    ...(clockErrorMs === 0 ? [] : [`clock ${clockErrorMs > 0 ? '+' : ''}${Math.round(clockErrorMs)} ms`]),
    ...(driftPpm === 0 ? [] : [`clock drifts ${driftPpm / 10_000} %`]),
    ...(stalled ? ['disk stands still'] : []),
    ...(writeDelayMs === 0 ? [] : [`disk ${writeDelayMs} ms slower`]),
  ];
  return said.length === 0 ? undefined : said.join(', ');
}

/** The address where a node itself is reached, past every proxy. */
function addressOf({ targets }: ChaosTarget, id: string): string {
  return nodeAmong(targets, id).address;
}

/** Throws INVALID_ARGUMENT naming those that exist. */
export function nodeAmong<Node extends { readonly id: string }>(nodes: readonly Node[], id: string): Node {
  const node = nodes.find((one) => one.id === id);
  if (node !== undefined) return node;
  const known = nodes.map((one) => one.id).join(', ');
  throw invalidArgument(`There is no node ${JSON.stringify(id)}, only ${known}.`);
}
