/** A fake cluster that stores keys and serves the scan, list and get requests of scans. */
import type { Client } from '../../../src/client/client.js';
import type { Ballot } from '../../../src/core/register/ballot.js';
import { compareInScanOrder } from '../../../src/core/scan/key-range.js';
import { isInRange } from '../../core/scan/in-range.js';
import type {
  GetRequest,
  ListReply,
  ListRequest,
  PageReply,
  Reply,
  Request,
  ScanRequest,
  ValueReply,
} from '../../../src/core/requests/request.js';
import { Ring } from '../../../src/core/placement/ring.js';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import { opening, createFixture, type Connected } from '../client-fixture.js';
import { valueReply } from '../fake-cluster.js';

/** A value, or the ballot of a tombstone. */
type Held = Uint8Array | Ballot;

function ballotAt(time: number): Ballot {
  return { time, node: 'n1', incarnation: '00000000000000aa', sub: 0 };
}

export class Contents {
  readonly #held: ReadonlyMap<string, Map<string, Held>>;
  readonly #ring: Ring;
  /** The requests received, by kind. */
  readonly lists: { readonly node: string; readonly request: ListRequest }[] = [];
  readonly gets: string[] = [];
  readonly scans: ScanRequest[] = [];
  /** The most keys that a node returns for one scan request. */
  pageMax = Infinity;

  constructor(nodes: readonly string[]) {
    this.#ring = new Ring({ nodes, replicas: 3 });
    this.#held = new Map(nodes.map((node) => [node, new Map<string, Held>()]));
  }

  put(key: string, value: string | Uint8Array = key, nodes = this.#ring.replicasOf(key)): void {
    for (const node of nodes) this.#held.get(node)!.set(key, typeof value === 'string' ? Buffer.from(value) : value);
  }

  delete(key: string, nodes = this.#ring.replicasOf(key), time = 5): void {
    for (const node of nodes) this.#held.get(node)!.set(key, ballotAt(time));
  }

  readonly answer = (node: string, request: Request): Reply | undefined => {
    if (request.kind === 'list') return this.#list(node, request);
    if (request.kind === 'scan') return this.#scan(request);
    return request.kind === 'get' ? this.#get(request) : undefined;
  };

  /** Lists deleted keys too, as Cassandra's index does. */
  #list(node: string, request: ListRequest): ListReply {
    this.lists.push({ node, request });
    const all = [...this.#held.get(node)!.keys()].filter((key) => isInRange(key, request));
    const keys = all.sort((a, b) => compareInScanOrder(request, a, b)).slice(0, request.limit);
    return { kind: 'keys', keys, deleted: [], through: all.length > request.limit ? keys.at(-1)! : null };
  }

  #scan(request: ScanRequest): PageReply {
    this.scans.push(request);
    const stored = new Set([...this.#held.values()].flatMap((held) => [...held.keys()]));
    const all = [...stored].filter((key) => isInRange(key, request) && this.#read(key).value !== null);
    const keys = all.sort((a, b) => compareInScanOrder(request, a, b)).slice(0, Math.min(request.limit, this.pageMax));
    const items = request.returns === 'values' ? keys.map((key) => this.#read(key)) : [];
    return { kind: 'page', keys, items, through: all.length > keys.length ? keys.at(-1)! : null, missing: [] };
  }

  #get({ key }: GetRequest): Reply {
    this.gets.push(key);
    return this.#read(key);
  }

  /** Simulates a quorum read, which returns the state held by most replicas. */
  #read(key: string): ValueReply {
    const copies = this.#ring.replicasOf(key).map((node) => this.#held.get(node)!.get(key));
    const values = copies.filter((held) => held instanceof Uint8Array);
    return valueReply(values.length >= 2 ? values[0]! : null);
  }
}

export interface Scannable extends Connected {
  readonly contents: Contents;
  /** Runs event loop iterations until the promise settles. */
  readonly done: <T>(promise: Promise<T>) => Promise<T>;
}

/** Connects to a back end that coordinates no scans, like Cassandra. */
export function scannable(keys: readonly string[] = [], options: ClientOptions = {}): Promise<Scannable> {
  return open(keys, options, true);
}

/** Connects to nodes that coordinate scans. */
export function coordinated(keys: readonly string[] = [], options: ClientOptions = {}): Promise<Scannable> {
  return open(keys, options, false);
}

async function open(keys: readonly string[], options: ClientOptions, isExternal: boolean): Promise<Scannable> {
  const here = createFixture();
  here.cluster.isExternal = isExternal;
  const client = opening(here, undefined, options);
  await here.clock.turn();
  return filled({ ...here, client: await client }, keys);
}

function filled(here: Connected, keys: readonly string[]): Scannable {
  const contents = new Contents(here.cluster.nodes);
  for (const key of keys) contents.put(key);
  here.cluster.script = contents.answer;
  const done = async <T>(promise: Promise<T>): Promise<T> => {
    const state = { isSettled: false };
    const mark = (): void => void (state.isSettled = true);
    promise.then(mark, mark);
    while (!state.isSettled) await here.clock.turn();
    return promise;
  };
  return { ...here, contents, done };
}

export async function keysOf(scan: ReturnType<Client['scan']>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of scan) keys.push(key);
  return keys;
}

export function numberedKeys(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `key-${String(index).padStart(4, '0')}`);
}
