/** The machines of the operations manual, and the checks that hold after each of its procedures. */
import assert from 'node:assert/strict';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { CHECKOUT } from '../cli/consumer-project.js';
import { Project } from '../install/project.js';
import type { Load } from './load.js';
import type { Machine, Network } from './machines.js';
import { blockOf, type Block } from './procedures.js';

interface Status {
  readonly nodes: readonly { readonly id: string; readonly address: string; readonly ready: boolean }[];
}

type Hosts = 'addresses' | 'names';

export type Step = (site: Site) => Promise<void>;

/** Packs a built release for the machines, and returns the tarball's name in /mnt/files. */
export async function pack(network: Network, release = CHECKOUT): Promise<string> {
  const options = ['--ignore-scripts', '--loglevel=error', '--pack-destination', join(network.folder, 'files')];
  return (await new Project(release).run('npm', 'pack', ...options)).trim().split('\n').at(-1)!;
}

export class Site {
  /** The machine of each current member. */
  readonly members = new Map<string, Machine>();
  readonly usedBlocks = new Set<Block>();
  /** The cluster's folder on the administrator's machine. */
  folder = '.';
  load: Load | undefined;

  private constructor(
    private readonly network: Network,
    private readonly preparation: string,
    private readonly hosts: Hosts,
    readonly administrator: Machine,
    readonly application: Machine,
  ) {}

  /** @param preparation - a script for every new machine, which puts the tarball in the home folder */
  static async create(network: Network, preparation: string, hosts: Hosts = 'addresses'): Promise<Site> {
    await copyFile(new URL('application-process.js', import.meta.url), join(network.folder, 'files/application.mjs'));
    const machines = await Promise.all([
      network.add('administrator', '10.0.0.10'),
      network.add('application', '10.0.0.20'),
    ]);
    const site = new Site(network, preparation, hosts, ...machines);
    const install = site.script('deployment.md: Install', "the administrator's machine");
    await Promise.all(machines.map((machine) => site.#prepare(machine, install)));
    await site.application.run('cp /mnt/files/application.mjs .');
    return site;
  }

  script(section: string, machine: string, index?: number): string {
    const block = blockOf(section, machine, index);
    this.usedBlocks.add(block);
    return this.withHosts(block.script);
  }

  /** Replaces each address 10.0.X.Y with the name db-X-Y, if the site uses names. */
  withHosts(text: string): string {
    return this.hosts === 'names' ? text.replaceAll(/10\.0\.(\d)\./g, 'db-$1-') : text;
  }

  /** As on Debian, a machine resolves its own name to loopback. */
  async #prepare(machine: Machine, install: string): Promise<void> {
    const hostsFile = `{ echo 127.0.0.1 localhost; for x in 0 1; do for y in {1..20}; do echo 10.0.$x.$y db-$x-$y; done; done; } |
      sed 's/^${machine.address} /127.0.1.1 /' | sudo tee /etc/hosts >/dev/null`;
    await machine.run(`${hostsFile}\n${this.preparation}\n${install}`);
  }

  /** Runs a section's block for the administrator's machine. */
  async follow(section: string, index?: number): Promise<void> {
    await this.administrator.run(this.script(section, "the administrator's machine", index));
  }

  /** Installs Fulcrum on new machines. The one at 10.0.x.N is for node nN. */
  async install(...addresses: string[]): Promise<void> {
    const installing = addresses.map(async (address) => {
      const machine = await this.network.add('node', address);
      this.members.set(`n${address.split('.').at(-1)}`, machine);
      await this.#prepare(machine, this.script('deployment.md: Install', 'each new node'));
    });
    await Promise.all(installing);
  }

  async onMembers<T>(action: (machine: Machine, id: string) => Promise<T>): Promise<Record<string, T>> {
    const results = [...this.members].map(async ([id, machine]) => [id, await action(machine, id)] as const);
    return Object.fromEntries(await Promise.all(results));
  }

  /** Takes the steps in order, and checks the site after each. A failure shows the end of each node's output. */
  async walk(t: ExecutionContext, steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      const startedMs = performance.now();
      try {
        await step(this);
        await Promise.all([this.load?.progress(), this.#checkStatus(), this.#checkKeys()]);
      } catch (error) {
        await this.onMembers(async (machine, id) => t.log(id, await machine.run('sudo tail /var/log/services || :')));
        throw error;
      } finally {
        t.log(`${step.name}: ${((performance.now() - startedMs) / 1_000).toFixed(0)} s`);
      }
    }
  }

  /** `status` shows the true members, on the administrator's machine and on every node. */
  async #checkStatus(): Promise<void> {
    const expected = [...this.members].map(([id, { address }]) => `${id} ${this.withHosts(address)}:7401 true`).sort();
    const check = async (machine: Machine, command: string): Promise<void> => {
      const { nodes } = JSON.parse(await machine.run(`${command} --json`)) as Status;
      const shown = nodes.map(({ id, address, ready }) => `${id} ${address} ${ready}`).sort();
      assert.deepEqual({ [machine.address]: shown }, { [machine.address]: expected });
    };
    await Promise.all([
      check(this.administrator, `cd ${this.folder}; npx fulcrum status`),
      this.onMembers((machine) => check(machine, this.script('deployment.md: systemd', 'each node'))),
    ]);
  }

  /** Each machine has received its own private key and no other, under any file name. */
  async #checkKeys(): Promise<void> {
    const lines = await this.administrator.run(
      `cd ${this.folder}/certs; for f in *.key; do echo $f $(sed -n 3p $f); done`,
    );
    assert.match(lines, /^ca\.key .*^root\.key /ms);
    const search = `while read -r name line; do
      if grep -qF -e "$line" /var/log/received; then echo $name; fi
    done <<< '${lines}'`;
    await this.onMembers(async (machine, id) => assert.equal(await machine.run(search), `${id}.key`));
    assert.match(await this.application.run(search), /^(ada\.key)?$/);
  }
}
