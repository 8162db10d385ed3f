/** Finds free ports on loopback. Another process may bind a port first, so callers must be prepared to retry. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { processState } from './process-state.js';
import { GRPC_PORT_FIRST, HTTP_PORT_FIRST } from '../../src/core/defaults.js';
import type { Ports } from '../planned-topology.js';
import { parseAddress } from '../../src/core/cluster-file/address.js';
import type { NodeTopology, Topology } from '../../src/core/cluster-file/topology.js';

/**
 * Random ports stay below the ephemeral range (from 32768 on Linux, 49152 on macOS). Otherwise a client that reconnects
 * to a killed node could be assigned the node's port, which would prevent the node from restarting.
 */
const RANDOM_PORT_MIN = 20_000;
const RANDOM_PORT_MAX = 32_000;
const PORT_LAST = 65_535;
/** After this many random picks that are already reserved, the search for a free port ignores reservations. */
const RESERVED_PICKS_MAX = 1_000;

/**
 * Returns distinct random free ports and reserves them for the lifetime of this process, so that a concurrent cluster
 * does not take the port of a node that is temporarily down.
 */
export async function randomFreePorts(count: number, host = '127.0.0.1'): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) ports.add(await randomPortRange(1, host));
  return [...ports];
}

/** Reserves `length` consecutive free ports at a random position and returns the first. */
export async function randomPortRange(length: number, host = '127.0.0.1'): Promise<number> {
  for (let claimed = 0; ;) {
    const first = randomInt(RANDOM_PORT_MIN, RANDOM_PORT_MAX - length);
    const ports = Array.from({ length }, (_, index) => first + index);
    // Skip a reserved port without test-binding it, because the process that reserved it may be about to bind it.
    if (claimed < RESERVED_PICKS_MAX && !ports.every((port) => claimPort(port))) {
      claimed += 1;
      continue;
    }
    const held = (await Promise.all(ports.map((port) => bind(port, host)))).filter((server) => server !== undefined);
    await Promise.all(held.map(close));
    if (held.length === length) return first;
  }
}

export function isInRandomRange(port: number): boolean {
  return port >= RANDOM_PORT_MIN && port <= RANDOM_PORT_MAX;
}

/** Returns the first free port at or above `from` that is not in `except`. */
export async function nextFreePort(from: number, except: ReadonlySet<number>, host = '127.0.0.1'): Promise<number> {
  for (let port = from; port <= PORT_LAST; port += 1) {
    if (!except.has(port) && (await isFree(port, host))) return port;
  }
  throw new Error(`no free port at or above ${from} on ${host}`);
}

/**
 * Returns ports for a new node: the next free ones after those of the other nodes on its host, or after the default
 * ports if the host has no other node.
 */
export async function portsForNewNode(
  others: readonly Pick<NodeTopology, 'address' | 'http'>[],
  host: string,
  mayUse: (freePort: number) => boolean = () => true,
  bindHost = host,
): Promise<{ readonly grpc: number; readonly http: number }> {
  const portsOf = (addresses: readonly string[]): number[] =>
    addresses.map((one) => parseAddress(one)!).flatMap((one) => (one.host === host ? [one.port] : []));
  const [grpcs, https] = [portsOf(others.map(({ address }) => address)), portsOf(others.map(({ http }) => http))];
  const taken = new Set([...grpcs, ...https]);
  const next = async (ports: readonly number[], first: number): Promise<number> => {
    for (;;) {
      const port = await nextFreePort(ports.length === 0 ? first : Math.max(...ports) + 1, taken, bindHost);
      taken.add(port);
      if (mayUse(port)) return port;
    }
  };
  const grpc = await next(grpcs, GRPC_PORT_FIRST);
  return { grpc, http: await next(https, HTTP_PORT_FIRST) };
}

export async function isFree(port: number, host = '127.0.0.1'): Promise<boolean> {
  const server = await bind(port, host);
  if (server === undefined) return false;
  await close(server);
  return true;
}

async function bind(port: number, host: string): Promise<Server | undefined> {
  const server = createServer();
  try {
    server.listen({ port, host, exclusive: true });
    await once(server, 'listening');
    return server;
  } catch {
    return undefined;
  }
}

async function close(server: Server): Promise<void> {
  server.close();
  await once(server, 'close');
}

/**
 * Folder of port reservations shared by all processes on this machine: one file per port, containing the owner's pid. A
 * reservation protects the port of a killed node until the node restarts.
 */
export const PORT_RESERVATIONS_FOLDER = join(tmpdir(), 'fulcrum-ports');

/**
 * Reserves a port for the lifetime of this process. Returns false if a live process (possibly this one) has already
 * reserved it. Returns true if reservations cannot be written, for example because another user owns the folder.
 */
export function claimPort(port: number, folder = PORT_RESERVATIONS_FOLDER): boolean {
  const file = join(folder, String(port));
  try {
    mkdirSync(folder, { recursive: true });
    writeReservation(file);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') return true;
  }
  return takeOverReservation(file);
}

/**
 * Takes over a port reservation if its owner has exited. If two processes both do so, the first to bind the port wins.
 */
function takeOverReservation(file: string): boolean {
  try {
    if (processState(Number(readFileSync(file, 'utf8'))) !== 'gone') return false;
    rmSync(file);
    writeReservation(file);
  } catch {
    // The reservation was deleted or is not writable. Treat the port as available.
  }
  return true;
}

/** Writes this pid to a new reservation file. Fails if the path exists, because it could be another user's symlink. */
function writeReservation(file: string): void {
  writeFileSync(file, String(process.pid), { flag: 'wx' });
}

/** Records that a node uses another port because its preferred port was taken. */
export interface MovedPort {
  /** Zero-based index of the node. */
  readonly index: number;
  readonly server: 'gRPC' | 'HTTP';
  readonly taken: number;
  readonly used: number;
}

interface ChosenPorts extends Ports {
  readonly moved: readonly MovedPort[];
}

interface PreferredPorts {
  /** The first of the consecutive gRPC ports to try. */
  readonly grpcFirst?: number | undefined;
  readonly httpFirst?: number | undefined;
}

/** Chooses the cluster's previous ports, or consecutive ones for a new cluster, skipping ports that are taken. */
export async function choosePorts(
  count: number,
  existing: Topology | undefined,
  preferredPorts: PreferredPorts,
): Promise<ChosenPorts> {
  const chosen = new Set<number>();
  const moved: MovedPort[] = [];
  const choose = async (server: 'gRPC' | 'HTTP', index: number, preferredPort: number): Promise<number> => {
    const used = await nextFreePort(preferredPort, chosen);
    chosen.add(used);
    if (used !== preferredPort) moved.push({ index, server, taken: preferredPort, used });
    return used;
  };
  const grpc: number[] = [];
  const http: number[] = [];
  for (let i = 0; i < count; i += 1) {
    const before = existing?.nodes[i];
    const grpcBefore = preferredPorts.grpcFirst === undefined ? parseAddress(before?.address)?.port : undefined;
    const httpBefore = preferredPorts.httpFirst === undefined ? parseAddress(before?.http)?.port : undefined;
    grpc.push(await choose('gRPC', i, grpcBefore ?? (preferredPorts.grpcFirst ?? GRPC_PORT_FIRST) + i));
    http.push(await choose('HTTP', i, httpBefore ?? (preferredPorts.httpFirst ?? HTTP_PORT_FIRST) + i));
  }
  return { grpc, http, moved };
}
