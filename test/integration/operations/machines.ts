/** Machines made of Linux namespaces, on a bridge without a route out. The scripts in namespaces/ set them up. */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rename } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { HANG_TIMEOUT_MS } from '../../until.js';
import { CHECKOUT } from '../cli/consumer-project.js';

const SCRIPTS = join(CHECKOUT, 'test', 'integration', 'operations', 'namespaces');
const UID_FIRST = 64_100;
const OUTPUT_TAIL_LENGTH = 4_000;
const PROBE = `
  setpriv --version; nsenter --version; type useradd openssl pgrep
  ip link add name bridge0 type bridge
  ip link add name veth0 type veth peer name veth1
  mount -t tmpfs probe /tmp
  mkdir /tmp/root /tmp/changes /tmp/work
  mount -t overlay -o lowerdir=/,upperdir=/tmp/changes,workdir=/tmp/work root /tmp/root
  test -x /tmp/root/usr/bin/env`;

export const canCreateMachines =
  spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'bash', '-ec', PROBE]).status === 0;

const ownCgroup = canCreateMachines ? writableCgroup() : undefined;
export const canRunSystemd = ownCgroup !== undefined && existsSync('/lib/systemd/systemd');

/** Returns the folder of this process's version 2 cgroup, if it can have children. */
function writableCgroup(): string | undefined {
  const mount = /^\S+ (\S+) cgroup2 rw/m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];
  const path = /^0::(.*)/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  return mount === undefined || path === undefined ? undefined : join(mount, path);
}

/** A program in stand-ins/ that can replace the real one. `ssh`, `scp` and `sudo` are always replaced. */
type StandIn = 'npm' | 'npx' | 'systemctl';

export class Network {
  #nextUid = UID_FIRST;

  private constructor(
    /** A temporary folder. Every machine can read its subfolder `files` as /mnt/files. */
    readonly folder: string,
    private readonly holder: ChildProcessWithoutNullStreams,
    private readonly pid: number,
    private readonly env: NodeJS.ProcessEnv,
  ) {}

  static async create(standIns: readonly StandIn[]): Promise<Network> {
    const folder = await mkdtemp(join(tmpdir(), 'fulcrum-machines-'));
    for (const name of ['addresses', 'files']) await mkdir(join(folder, name));
    const cgroup = standIns.includes('systemctl') ? '' : join(ownCgroup!, basename(folder));
    // Detached, so that the script still cleans up after a signal to the test's process group.
    const holder = spawn(join(SCRIPTS, 'network'), [folder, cgroup], { detached: true });
    await once(holder.stdout, 'readable');
    const pid = Number(holder.stdout.read());
    if (pid === 0) throw new Error(`The network was not created: ${await text(holder.stderr)}`);
    return new Network(folder, holder, pid, {
      PATH: process.env['PATH'],
      FOLDER: folder,
      CGROUP: cgroup,
      NODE: process.execPath,
      DEPENDENCIES: join(CHECKOUT, 'node_modules'),
      STAND_INS: ['ssh', 'scp', 'sudo', ...standIns].join(' '),
    });
  }

  async add(role: 'administrator' | 'node' | 'application', address: string): Promise<Machine> {
    // A machine has two users: the operator and, on a node, `fulcrum`.
    this.#nextUid += 2;
    await outputOf(this.spawn('add-machine', address, String(this.#nextUid), role), `Starting ${address}`);
    return new Machine(this, address);
  }

  /** Starts one of the scripts in the network's namespaces. */
  spawn(script: string, ...args: string[]): ChildProcessWithoutNullStreams {
    const namespaces = [`--target=${this.pid}`, '--net', '--mount', `--pid=/proc/${this.pid}/ns/pid_for_children`];
    return spawn('nsenter', [...namespaces, join(SCRIPTS, script), ...args], { env: this.env, detached: true });
  }

  /** Removes all machines, with their processes and files. */
  async close(): Promise<void> {
    await outputOf(this.holder, 'Removing the network');
  }
}

export class Machine {
  constructor(
    private readonly network: Network,
    public address: string,
  ) {}

  /** Starts a shell script as the machine's unprivileged user, in its home folder. The first failed command ends it. */
  spawn(script: string): ChildProcessWithoutNullStreams {
    return this.network.spawn('enter', readFileSync(this.#pidFile(), 'utf8').trim(), script);
  }

  /** Returns the script's standard output. Rejects unless it exits with 0. */
  run(script: string): Promise<string> {
    return outputOf(this.spawn(script), `On ${this.address}:\n${script}\nThis script`);
  }

  async changeAddress(address: string): Promise<void> {
    await this.run(`sudo ip address flush dev eth0; sudo ip address add ${address}/16 dev eth0`);
    await rename(this.#pidFile(), this.#pidFile(address));
    this.address = address;
  }

  #pidFile(address = this.address): string {
    return join(this.network.folder, 'addresses', address);
  }
}

export async function outputOf(child: ChildProcessWithoutNullStreams, subject: string): Promise<string> {
  let stdout = '';
  let both = '';
  child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (both += chunk.toString()));
  child.stdin.end();
  const failure = await once(child, 'close', { signal: AbortSignal.timeout(HANG_TIMEOUT_MS) }).then(
    ([code]) => (code === 0 ? undefined : `exited with ${code}`),
    () => 'did not finish',
  );
  if (failure !== undefined) throw new Error(`${subject} ${failure}:\n${both.slice(-OUTPUT_TAIL_LENGTH)}`);
  return stdout.trim();
}
