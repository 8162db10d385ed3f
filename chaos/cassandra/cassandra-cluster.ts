/** Runs a real Cassandra cluster on loopback. The nodes exit with the process that started them. */
import { spawn } from 'node:child_process';
import { closeSync, existsSync } from 'node:fs';
import { mkdir, mkdtemp, realpath, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OrphanCleanup } from '../../cluster/processes/orphan-cleanup.js';
import { childHandle, type ChildHandle } from '../../cluster/processes/node-child.js';
import { describeExit } from '../../cluster/processes/node-exit.js';
import { openLog } from '../../cluster/processes/node-log.js';
import { randomFreePorts } from '../../cluster/processes/ports.js';
import { withLogTail } from '../../cluster/processes/readiness.js';
import { killAndWait, pauseProcess, resumeProcess } from '../../cluster/processes/signals.js';
import { startupError } from '../../cluster/processes/start-nodes.js';
import { waitFor, waitUntil } from '../../cluster/processes/wait.js';
import { invalidArgument, retryableRefusal } from '../../src/core/errors.js';
import { answersCql } from './cql-probe.js';
import { cassandraInstallation, type Installation } from './installation.js';
import { DATACENTER, javaArguments, configFilesOf, type CassandraNode, type CassandraPlan } from './node-settings.js';

/** A node needs about 6 s of CPU time to start; the rest is margin for busy machines. */
const START_TIMEOUT_MS = 180_000;
/** Generous, because Cassandra waits several seconds between attempts to reach a peer that it marked as down. */
const CONNECT_TIMEOUT_MS = 90_000;
/** Time allowed for the JVM to write its class data sharing (CDS) archive on exit. */
const ARCHIVE_TIMEOUT_MS = 60_000;

/** Changes the plan before the nodes start, for example to put them behind proxies or in several datacenters. */
type PlanRewriter = (plan: CassandraPlan, cleanup: OrphanCleanup) => Promise<CassandraPlan>;

/** Starts the nodes and resolves once all of them serve queries. Throws UNAVAILABLE if a node cannot start. */
export async function startCassandra(nodes = 3, rewire?: PlanRewriter): Promise<CassandraCluster> {
  const installation = await cassandraInstallation();
  const folder = await realpath(await mkdtemp(join(tmpdir(), 'fulcrum-cassandra-')));
  const cleanup = new OrphanCleanup(folder);
  let cluster: CassandraCluster | undefined;
  try {
    // Each cluster has its own ports, so concurrent clusters can share the loopback addresses.
    const [port, storagePort] = (await randomFreePorts(2)) as [number, number];
    const addresses = Array.from({ length: nodes }, (_, index): CassandraNode => {
      const host = `127.0.0.${index + 1}`;
      return { id: `n${index + 1}`, host, broadcastAddress: host };
    });
    const plan = { name: `cassandra-${port}`, folder, nodes: addresses, port, storagePort };
    cluster = new CassandraCluster((await rewire?.(plan, cleanup)) ?? plan, installation, cleanup);
    await Promise.all(addresses.map(({ id }) => cluster!.start(id)));
    await cluster.waitUntilConnected();
    return cluster;
  } catch (error) {
    await (cluster?.stop() ?? cleanup.finish());
    throw error;
  }
}

export class CassandraCluster implements AsyncDisposable {
  readonly #children = new Map<string, ChildHandle>();
  readonly #killed = new WeakSet<ChildHandle>();
  readonly #cdsArchivePath: string;
  /** Temporary path to which the first node writes the CDS archive; undefined if the archive already exists. */
  readonly #newCdsArchivePath: string | undefined;

  /** Use {@link startCassandra} to create a cluster. */
  constructor(
    readonly plan: CassandraPlan,
    private readonly installation: Installation,
    private readonly cleanup: OrphanCleanup,
  ) {
    // A JVM class data sharing (CDS) archive halves the startup work of later nodes.
    this.#cdsArchivePath = join(installation.lib, 'classes.jsa');
    this.#newCdsArchivePath = existsSync(this.#cdsArchivePath)
      ? undefined
      : join(installation.lib, `classes-${process.pid}.jsa`);
  }

  /** The client address (host:port) of each node, in node order. */
  get addresses(): readonly string[] {
    return this.plan.nodes.map(({ broadcastAddress }) => `${broadcastAddress}:${this.plan.port}`);
  }

  /** Returns the id of the node's current or most recent process. */
  pid(id: string): number {
    return this.#child(id).pid;
  }

  /** The datacenter name to pass to the Cassandra driver. */
  readonly datacenter = DATACENTER;

  /**
   * Starts a stopped node with its existing data. Resolves once the node serves clients (even if it cannot reach its
   * peers) or has been killed again.
   */
  async start(id: string): Promise<void> {
    const node = this.#node(id);
    const folder = join(this.plan.folder, id);
    await mkdir(folder, { recursive: true });
    for (const [name, text] of configFilesOf(this.plan, node)) await writeFile(join(folder, name), text);
    const child = this.#spawn(node, folder);
    if ((await this.#waitUntilServing(id, LOCAL_TABLE_QUERY, 1, START_TIMEOUT_MS)) || this.#killed.has(child)) return;
    const what = child.exit === undefined ? `was not ready within ${START_TIMEOUT_MS} ms` : describeExit(child.exit);
    await killAndWait(child);
    throw startupError(withLogTail(`Cassandra node ${id} ${what}.`, folder));
  }

  /** Resolves once every node can serve a query that needs all replicas. Throws TIMEOUT otherwise. */
  async waitUntilConnected(question = REPLICATED_TABLE_QUERY): Promise<void> {
    const copies = Math.min(this.plan.nodes.length, 3);
    const all = this.plan.nodes.map(({ id }) => this.#waitUntilServing(id, question, copies, CONNECT_TIMEOUT_MS));
    if ((await Promise.all(all)).every(Boolean)) return;
    const message = `The Cassandra nodes are running but cannot all reach each other after ${CONNECT_TIMEOUT_MS} ms.`;
    throw retryableRefusal('TIMEOUT', message);
  }

  async #waitUntilServing(id: string, question: string, copies: number, timeoutMs: number): Promise<boolean> {
    const child = this.#child(id);
    const address = { host: this.#node(id).host, port: this.plan.port };
    const answer = await waitFor(async () => {
      if (child.exit !== undefined) return false;
      return (await answersCql(address, question, copies)) || undefined;
    }, timeoutMs);
    return answer === true;
  }

  #spawn(node: CassandraNode, folder: string): ChildHandle {
    const leavesArchive = this.#newCdsArchivePath !== undefined && node === this.plan.nodes[0];
    const sharing = leavesArchive
      ? `-XX:ArchiveClassesAtExit=${this.#newCdsArchivePath}`
      : `-XX:SharedArchiveFile=${this.#cdsArchivePath}`;
    const log = openLog(folder);
    try {
      const args = [sharing, ...javaArguments(this.installation.lib, folder)];
      const child = childHandle(spawn(this.installation.java, args, { detached: true, stdio: ['ignore', log, log] }));
      this.#children.set(node.id, child);
      this.cleanup.watch(child);
      return child;
    } finally {
      closeSync(log);
    }
  }

  /** Sends SIGKILL and waits for the process to exit. {@link start} restarts the node with its data. */
  kill(id: string): Promise<void> {
    const child = this.#child(id);
    this.#killed.add(child);
    return killAndWait(child);
  }

  /** Sends SIGSTOP and waits until the process is suspended. */
  pause(id: string): Promise<void> {
    return pauseProcess(this.#child(id).pid);
  }

  /** Sends SIGCONT and waits until the process is running. */
  resume(id: string): Promise<void> {
    return resumeProcess(this.#child(id).pid);
  }

  /** Stops all nodes and deletes their data. Idempotent. */
  async stop(): Promise<void> {
    const first = this.#children.get(this.plan.nodes[0]!.id);
    await Promise.all([...this.#children.values()].filter((one) => one !== first).map(killAndWait));
    if (first !== undefined && this.#newCdsArchivePath !== undefined)
      await this.#stopGracefully(first, this.#newCdsArchivePath);
    if (first !== undefined) await killAndWait(first);
    await this.cleanup.finish();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Stops a node gracefully, because the JVM writes the CDS archive only on a clean exit. */
  async #stopGracefully(node: ChildHandle, archive: string): Promise<void> {
    node.kill('SIGTERM');
    // A paused process handles SIGTERM only after it is resumed.
    node.kill('SIGCONT');
    const ended = await waitUntil(() => node.exit !== undefined, ARCHIVE_TIMEOUT_MS);
    if (ended) await rename(archive, this.#cdsArchivePath).catch(() => undefined);
    await rm(archive, { force: true });
  }

  #node(id: string): CassandraNode {
    const node = this.plan.nodes.find((one) => one.id === id);
    if (node !== undefined) return node;
    throw invalidArgument(`There is no node ${id}. The nodes are ${this.plan.nodes.map((one) => one.id).join(', ')}.`);
  }

  #child(id: string): ChildHandle {
    return this.#children.get(this.#node(id).id)!;
  }
}

/**
 * Readiness queries: LOCAL_TABLE_QUERY reads a node-local table, REPLICATED_TABLE_QUERY a table that is replicated to
 * three nodes.
 */
const LOCAL_TABLE_QUERY = 'SELECT key FROM system.local';
const REPLICATED_TABLE_QUERY =
  "SELECT * FROM system_distributed.view_build_status WHERE keyspace_name = 'a' AND view_name = 'a'";
