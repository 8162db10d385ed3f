/** Finds free ports on loopback. Whoever binds them later may still lose a race, and must be ready to ask again. */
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
 * Random ports lie below those that the system gives to outgoing connections (32768 on Linux, 49152 on macOS). With a
 * port from that range, a client that keeps reconnecting to a killed node can be given the node's own port, and the
 * node cannot come back.
 */
const RANDOM_FIRST = 20_000;
const RANDOM_LAST = 32_000;
const PORT_LAST = 65_535;
/** Draws that may meet claimed ports: a process that has had nearly all of them takes what is free. */
const CLAIMED_MAX = 1_000;

/**
 * Different ports that are free now, drawn at random and kept for this process: no other one draws them as long as it
 * lives, so that the nodes of clusters started side by side can be killed and started again.
 */
export async function randomFreePorts(count: number, host = '127.0.0.1'): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) ports.add(await randomPortRun(1, host));
  return [...ports];
}

/** The first of so many free ports in a row, drawn and kept as above: for a command that counts on from a first one. */
export async function randomPortRun(length: number, host = '127.0.0.1'): Promise<number> {
  for (let claimed = 0; ;) {
    const first = randomInt(RANDOM_FIRST, RANDOM_LAST - length);
    const ports = Array.from({ length }, (_, index) => first + index);
    // A port that is claimed is not even tried: its owner may be starting a node on it just now.
    if (claimed < CLAIMED_MAX && !ports.every((port) => claimPort(port))) {
      claimed += 1;
      continue;
    }
    const held = (await Promise.all(ports.map((port) => bind(port, host)))).filter((server) => server !== undefined);
    await Promise.all(held.map(close));
    if (held.length === length) return first;
  }
}

export function isInRandomRange(port: number): boolean {
  return port >= RANDOM_FIRST && port <= RANDOM_LAST;
}

/** The first free port from `from` on that is not in `except`. */
export async function nextFreePort(from: number, except: ReadonlySet<number>, host = '127.0.0.1'): Promise<number> {
  for (let port = from; port <= PORT_LAST; port += 1) {
    if (!except.has(port) && (await isFree(port, host))) return port;
  }
  throw new Error(`no free port from ${from} on at ${host}`);
}

/**
 * Ports for one more node: the next free ones after those that its host has for others, so that those of a cluster stay
 * together; the usual ones where it has none.
 */
export async function portsBeside(
  others: readonly Pick<NodeTopology, 'address' | 'http'>[],
  host: string,
): Promise<{ readonly grpc: number; readonly http: number }> {
  const portsOf = (addresses: readonly string[]): number[] =>
    addresses.map((one) => parseAddress(one)!).flatMap((one) => (one.host === host ? [one.port] : []));
  const [grpcs, https] = [portsOf(others.map(({ address }) => address)), portsOf(others.map(({ http }) => http))];
  const taken = new Set([...grpcs, ...https]);
  const next = (ports: readonly number[], first: number): Promise<number> =>
    nextFreePort(ports.length === 0 ? first : Math.max(...ports) + 1, taken, host);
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
 * Ports that belong to somebody although nobody listens on them now: those of a killed node, which wants them back.
 * Processes of this machine that draw ports at random tell each other by a file for each port, with the owner's pid.
 */
export const CLAIMS = join(tmpdir(), 'fulcrum-ports');

/**
 * Claims a port for as long as this process lives. False: a living process, perhaps this one, has it already. Where no
 * claims can be kept, as in a folder of another user, every port is given.
 */
export function claimPort(port: number, folder = CLAIMS): boolean {
  const file = join(folder, String(port));
  try {
    mkdirSync(folder, { recursive: true });
    write(file);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') return true;
  }
  return takeOver(file);
}

/** Two that take over the same claim of a dead process both have it: they still have to bind the port. */
function takeOver(file: string): boolean {
  try {
    if (processState(Number(readFileSync(file, 'utf8'))) !== 'gone') return false;
    rmSync(file);
    write(file);
  } catch {
    // Gone, or not ours to write.
  }
  return true;
}

/** Never writes into what is there: in a folder that all may write to, it may be a link to something else. */
function write(file: string): void {
  writeFileSync(file, String(process.pid), { flag: 'wx' });
}

/** A node that could not have the port it should have had. */
export interface MovedPort {
  /** Which node, counted from 0. */
  readonly index: number;
  readonly server: 'gRPC' | 'HTTP';
  readonly taken: number;
  readonly used: number;
}

interface ChosenPorts extends Ports {
  readonly moved: readonly MovedPort[];
}

interface PortWishes {
  /** Ports to begin at where the cluster is new. */
  readonly grpcFirst?: number | undefined;
  readonly httpFirst?: number | undefined;
}

/** The ports a cluster had before, or consecutive ones where it is new; the next free one for each that is taken. */
export async function choosePorts(
  count: number,
  existing: Topology | undefined,
  wishes: PortWishes,
): Promise<ChosenPorts> {
  const chosen = new Set<number>();
  const moved: MovedPort[] = [];
  const choose = async (server: 'gRPC' | 'HTTP', index: number, wish: number): Promise<number> => {
    const used = await nextFreePort(wish, chosen);
    chosen.add(used);
    if (used !== wish) moved.push({ index, server, taken: wish, used });
    return used;
  };
  const grpc: number[] = [];
  const http: number[] = [];
  for (let i = 0; i < count; i += 1) {
    const before = existing?.nodes[i];
    const grpcBefore = wishes.grpcFirst === undefined ? parseAddress(before?.address)?.port : undefined;
    const httpBefore = wishes.httpFirst === undefined ? parseAddress(before?.http)?.port : undefined;
    grpc.push(await choose('gRPC', i, grpcBefore ?? (wishes.grpcFirst ?? GRPC_PORT_FIRST) + i));
    http.push(await choose('HTTP', i, httpBefore ?? (wishes.httpFirst ?? HTTP_PORT_FIRST) + i));
  }
  return { grpc, http, moved };
}
