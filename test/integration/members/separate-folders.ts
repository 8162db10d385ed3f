/** A TLS cluster whose administrator and nodes each have their own folder and loopback address. */
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { randomPortRange } from '../../../cluster/processes/ports.js';
import { readinessAt } from '../../../cluster/processes/readiness.js';
import { CertificateFolder } from '../../../src/adapters/cluster-file/certificate-folder.js';
import { readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { nodeNamed } from '../../../src/core/cluster-file/topology.js';
import { until } from '../../until.js';
import { RunningCli, workFolder, type Finished } from '../cli/run-cli.js';

export async function addressesAt(host: string): Promise<{ address: string; http: string }> {
  const port = await randomPortRange(2);
  return { address: `${host}:${port}`, http: `${host}:${port + 1}` };
}

export class SeparateFolders {
  readonly #running = new Map<string, RunningCli>();

  private constructor(private readonly root: string) {}

  /** Creates the files of the nodes, and starts none. */
  static async create(t: ExecutionContext, ids = ['n1', 'n2', 'n3']): Promise<SeparateFolders> {
    const machines = new SeparateFolders(await workFolder(t));
    t.teardown(async () => {
      for (const id of machines.#running.keys()) await machines.kill(id);
    });
    const nodes = await Promise.all(ids.map(async (id) => ({ id, ...(await addressesAt('127.0.0.1')) })));
    await mkdir(machines.path('admin'));
    await writeFile(machines.path('admin', 'cluster.json'), JSON.stringify({ name: 'shop', nodes }));
    t.is((await machines.run('admin', 'certs', 'create', '--days', '20', '--cluster', '.')).code, 0);
    for (const { id } of nodes) await machines.copy(id, 'cluster.json', ...filesOfNode(id));
    return machines;
  }

  path(machine: string, ...names: string[]): string {
    return join(this.root, machine, ...names);
  }

  run(machine: string, ...args: string[]): Promise<Finished> {
    return new RunningCli(this.path(machine), args).finished;
  }

  async copy(machine: string, ...files: string[]): Promise<void> {
    for (const file of files) await cp(this.path('admin', file), this.path(machine, file));
  }

  /** Issues a node's certificate, and copies the files that belong on its machine. */
  async certify(id: string, host: string, machine = id): Promise<void> {
    await new CertificateFolder(this.path('admin', 'cluster.json')).addNode(id, [host], 365);
    await this.copy(machine, ...filesOfNode(id));
  }

  /** Changes the node's entry in its own cluster file only. */
  async edit(id: string, fields: object): Promise<void> {
    const file = this.path(id, 'cluster.json');
    const topology = JSON.parse(await readFile(file, 'utf8')) as { nodes: { id: string }[] };
    const nodes = topology.nodes.map((node) => (node.id === id ? { ...node, ...fields } : node));
    await writeFile(file, JSON.stringify({ ...topology, nodes }));
  }

  async topology(machine: string) {
    return (await readClusterFile(this.path(machine, 'cluster.json')))!.topology;
  }

  async entry(id: string) {
    return nodeNamed(await this.topology(id), id);
  }

  start(id: string, ...args: string[]): RunningCli {
    const node = new RunningCli(this.path(id), ['node', '--id', id, ...args]);
    this.#running.set(id, node);
    return node;
  }

  async kill(id: string): Promise<void> {
    this.#running.get(id)?.child.kill('SIGKILL');
    await this.#running.get(id)?.finished;
  }

  /** Waits until these nodes are ready and reach each other. */
  async linked(...ids: string[]): Promise<void> {
    for (const id of ids)
      await until(async () => {
        const { child, err } = this.#running.get(id)!;
        if (child.exitCode !== null) throw new Error(`${id} has exited: ${err}`);
        const said = await readinessAt((await this.entry(id)).http);
        const reached = said?.peers.filter(({ reachable }) => reachable).map((peer) => peer.id) ?? [];
        return said?.ready === true && ids.every((other) => other === id || reached.includes(other));
      });
  }
}

function filesOfNode(id: string): string[] {
  return ['cluster.secret', 'certs/ca.pem', `certs/${id}.pem`, `certs/${id}.key`];
}
