/** Network faults. Each one adds a Toxiproxy toxic to one or more directed links. */
import { type OptionNames, checkOptions } from '../../src/core/options/option-names.js';
import { isSameLink, type Network, type DirectedLink, type PlacedToxic } from '../network.js';
import type { LinkEndpoints } from '../link-endpoints.js';
import type { NewToxic } from '../toxiproxy/cluster-proxies.js';
import { probeLink, type LinkProbeResult } from './connectivity-probe.js';
import { newLabel, type ChaosTarget, type Fault, type PathProbeOptions } from './fault.js';
import { invalidArgument } from '../../src/core/errors.js';

interface Link {
  /** The sender: a node id, a zone, a named client, `clients`, or `*` for every node. */
  readonly from: string;
  /** The receiver, in the same format as `from`. */
  readonly to: string;
  /** The name under which the fault is installed in Toxiproxy. Default: a generated unique name. */
  readonly label?: string | undefined;
}

const LINK_OPTION_NAMES: OptionNames<Link> = { from: true, to: true, label: true };

/** Probe timeout, in addition to the delay that the fault adds. */
const PROBE_TIMEOUT_MS = 5_000;

interface LinkFault {
  readonly description: string;
  /** The name under which the fault is installed in Toxiproxy. */
  readonly label: string;
  readonly toxic: NewToxic;
  readonly look: PathProbeOptions;
  /** Returns undefined if the probe result confirms the fault, or else the reason why not. */
  readonly missing: (
    probeResult: LinkProbeResult,
    pair: DirectedLink,
  ) => string | undefined | Promise<string | undefined>;
}

/** Returns a fault that installs one Toxiproxy rule (toxic) on each of the directed links. */
export function faultOnLinks(target: ChaosTarget, pairs: readonly DirectedLink[], fault: LinkFault): Fault {
  const { network } = target;
  const { label, description } = fault;
  return {
    description,
    async inject() {
      const placed = await network.toxics();
      const missing = pairs.filter((pair) => !isToxicInstalled(placed, pair, label));
      await Promise.all(missing.map(({ from, to }) => network.add(label, from, to, fault.toxic)));
    },
    async probe() {
      const placed = await network.toxics();
      const seen = await Promise.all(
        pairs.map(async (pair) => {
          if (!isToxicInstalled(placed, pair, label))
            return `Toxiproxy does not list this fault on the link ${pair.from} > ${pair.to}`;
          // A partition or a dead node makes this fault impossible to measure. It is then enough that Toxiproxy lists
          // the fault.
          if (isMaskedByOtherFault(network, placed, pair, label)) return undefined;
          const probeResult = await probeLink(target, pair.from, pair.to, fault.look);
          return probeResult.nodesAnswer ? fault.missing(probeResult, pair) : undefined;
        }),
      );
      return seen.find((problem) => problem !== undefined);
    },
    async heal() {
      await Promise.all(pairs.map(({ from, to }) => network.remove(label, from, to)));
    },
  };
}

function linkFault(
  target: ChaosTarget,
  { from, to, label }: Link,
  kind: string,
  detail: string,
  fault: Omit<LinkFault, 'description' | 'label'>,
): Fault {
  const description = `${kind} ${from} > ${to}${detail}`;
  const pairs = expandLinks(from, to, target.network.parties);
  return faultOnLinks(target, pairs, { ...fault, description, label: label ?? newLabel(kind) });
}

/** Returns whether a Toxiproxy fault with this label is installed on the link. */
function isToxicInstalled(placed: readonly PlacedToxic[], pair: DirectedLink, label: string): boolean {
  return placed.some((toxic) => toxic.label === label && isSameLink(toxic, pair));
}

function isMaskedByOtherFault(
  network: Network,
  placed: readonly PlacedToxic[],
  pair: DirectedLink,
  label: string,
): boolean {
  return placed.some(
    (one) =>
      one.label !== label &&
      ['timeout', 'reset_peer'].includes(one.type) &&
      (network.affects(one, pair) || network.affects(one, { from: pair.to, to: pair.from })),
  );
}

export interface LatencyOptions extends Link {
  readonly ms: number;
  /** Maximum random deviation from `ms` for each chunk. Data is never reordered. Default: 0. */
  readonly jitterMs?: number | undefined;
}

/** Allows for timers that fire slightly early. */
const TOLERANCE_MS = 2;

const LATENCY_OPTION_NAMES: OptionNames<LatencyOptions> = { ...LINK_OPTION_NAMES, ms: true, jitterMs: true };

/** Returns a fault that delays data on a link. Throws INVALID_ARGUMENT for an unknown node or an invalid time. */
export function latency(target: ChaosTarget, options: LatencyOptions): Fault {
  checkOptions('latency', options, LATENCY_OPTION_NAMES);
  const { ms, jitterMs = 0, ...link } = options;
  if (!Number.isInteger(ms) || !Number.isInteger(jitterMs) || ms < 0 || jitterMs < 0 || jitterMs > ms) {
    throw invalidArgument(
      `Latency and jitter must be whole milliseconds with 0 <= jitter <= latency, not ${ms} and ${jitterMs}.`,
    );
  }
  const minMs = ms - jitterMs - TOLERANCE_MS;
  return linkFault(target, link, 'latency', ` ${ms} ms${jitterMs > 0 ? ` ± ${jitterMs} ms` : ''}`, {
    toxic: { type: 'latency', attributes: { latency: ms, jitter: jitterMs } },
    look: { timeoutMs: PROBE_TIMEOUT_MS + 2 * (ms + jitterMs) },
    missing({ asked, answered }, { from, to }) {
      const baselineMs = target.network.baselineMs(from, to);
      if (asked !== undefined && !(Number(asked.roundTripMs) >= minMs + baselineMs)) {
        return `the round trip from ${from} to ${to} took ${asked.roundTripMs?.toFixed(1)} ms, which does not show the added latency`;
      }
      if (answered !== undefined && !(Number(answered.firstFrameMs) >= minMs + baselineMs / 2)) {
        return `data from ${from} reached ${to} in ${answered.firstFrameMs?.toFixed(1)} ms, which does not show the added latency`;
      }
      return undefined;
    },
  });
}

export interface BandwidthOptions extends Link {
  /** Rate limit per connection in KB/s. Minimum: 1. */
  readonly kbPerSecond: number;
}

/**
 * The bandwidth probe sends enough data to take this long at the limited rate. The limit counts as confirmed if the
 * transfer takes at least half as long.
 */
const PROBE_TRANSFER_MS = 200;

const BANDWIDTH_OPTION_NAMES: OptionNames<BandwidthOptions> = { ...LINK_OPTION_NAMES, kbPerSecond: true };

/** Returns a fault that limits a link's bandwidth. Throws INVALID_ARGUMENT for an unknown node or an invalid rate. */
export function bandwidth(target: ChaosTarget, options: BandwidthOptions): Fault {
  checkOptions('bandwidth', options, BANDWIDTH_OPTION_NAMES);
  const { kbPerSecond, ...link } = options;
  if (!Number.isInteger(kbPerSecond) || kbPerSecond < 1) {
    throw invalidArgument(`Bandwidth must be a whole number of KB/s, at least 1, not ${kbPerSecond}.`);
  }
  // 1 KB/s is 1 byte per millisecond.
  const padding = Math.min(kbPerSecond * PROBE_TRANSFER_MS, 4_000_000);
  const minMs = padding / kbPerSecond / 2;
  return linkFault(target, link, 'bandwidth', ` ${kbPerSecond} KB/s`, {
    toxic: { type: 'bandwidth', attributes: { rate: kbPerSecond } },
    look: { timeoutMs: PROBE_TIMEOUT_MS + 2 * PROBE_TRANSFER_MS, padding },
    missing({ asked }, { from, to }) {
      if (asked === undefined || Number(asked.roundTripMs) >= minMs + target.network.baselineMs(from, to))
        return undefined;
      return `${padding} bytes from ${from} to ${to} took ${asked.roundTripMs?.toFixed(1) ?? 'for ever'} ms`;
    },
  });
}

export interface ResetOptions extends Link {
  /** Delay between a connection's first data and its reset. Default: 0. */
  readonly afterMs?: number | undefined;
  /** Fraction of connections to reset, in (0, 1]. Default: 1. */
  readonly share?: number | undefined;
}

const RESET_OPTION_NAMES: OptionNames<ResetOptions> = { ...LINK_OPTION_NAMES, afterMs: true, share: true };

/** Returns a fault that resets connections when they carry data. Throws INVALID_ARGUMENT for invalid options. */
export function resets(target: ChaosTarget, options: ResetOptions): Fault {
  checkOptions('resets', options, RESET_OPTION_NAMES);
  const { afterMs = 0, share = 1, ...link } = options;
  if (!Number.isInteger(afterMs) || afterMs < 0 || !(share > 0) || share > 1) {
    throw invalidArgument('afterMs must be a non-negative integer, and share must be above 0 and at most 1.');
  }
  return linkFault(
    target,
    link,
    'resets',
    `${afterMs > 0 ? ` after ${afterMs} ms` : ''}${share < 1 ? ` for ${share} of the connections` : ''}`,
    {
      toxic: { type: 'reset_peer', attributes: { timeout: afterMs }, toxicity: share },
      look: { timeoutMs: PROBE_TIMEOUT_MS + afterMs, untilEnded: true },
      missing({ asked, answered }, { from, to }) {
        // If only some connections are reset, the probe's connection may survive.
        if (share < 1) return undefined;
        if (asked?.ended === false) return `a connection from ${from} to ${to} was not reset`;
        return answered?.ended === false ? `a connection from ${to} to ${from} was not reset` : undefined;
      },
    },
  );
}

/** Wildcard that matches every node. */
export const EVERY_NODE = '*';

/** Expands `from` and `to` (a node, zone, client or `*`) into directed links. Throws INVALID_ARGUMENT if none match. */
export function expandLinks(from: string, to: string, parties: LinkEndpoints): DirectedLink[] {
  const pairs = expandEndpoint(from, parties).flatMap((one) =>
    expandEndpoint(to, parties).map((other) => ({ from: one, to: other })),
  );
  const real = pairs.filter((pair) => parties.areLinked(pair.from, pair.to));
  if (real.length > 0) return real;
  throw invalidArgument(`There is no link from ${from} to ${to}: the two must differ, and one must be a node.`);
}

function expandEndpoint(name: string, parties: LinkEndpoints): readonly string[] {
  const found = name === EVERY_NODE ? parties.nodes : parties.expand(name);
  if (found.length > 0) return found;
  const known = parties.names.join(', ');
  throw invalidArgument(`There is no node ${JSON.stringify(name)}. Use one of ${known}, or * for every node.`);
}
