/** A private Podman, whose "host" has its own loopback and no route out. The script `host` sets it up. */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { CHECKOUT } from '../cli/consumer-project.js';
import { outputOf } from '../operations/machines.js';

const SCRIPTS = join(CHECKOUT, 'test', 'integration', 'containers');
const TOOLS = 'type podman podman-compose crun iptables ip nsenter; ls /usr/lib/podman/{netavark,aardvark-dns}';
/** Runs one container on a bridge with a published port, from this machine's root file system. */
const PROBE = 'podman run --rm --publish 127.0.0.1:7401:7401 --rootfs /:O true';

export class ContainerHost {
  private constructor(
    /** The working folder of all scripts. */
    readonly folder: string,
    private readonly holder: ChildProcessWithoutNullStreams,
    private readonly pid: number,
  ) {}

  /** Returns a host, or the reason why Podman cannot run here. */
  static async create(): Promise<ContainerHost | string> {
    if (process.platform !== 'linux' || process.getuid!() !== 0) return 'needs root on Linux';
    if (spawnSync('bash', ['-ec', TOOLS]).status !== 0)
      return 'needs podman, podman-compose, crun, netavark, aardvark-dns, iptables and iproute2';
    const root = await mkdtemp(join(tmpdir(), 'fulcrum-containers-'));
    await mkdir(join(root, 'work'));
    // Detached, so that the script still cleans up after a signal to the test's process group.
    const holder = spawn(join(SCRIPTS, 'host'), [root], { detached: true });
    const errors = text(holder.stderr);
    await once(holder.stdout, 'readable');
    const pid = Number(holder.stdout.read());
    if (pid === 0) return `cannot create namespaces: ${(await errors).trim()}`;
    const host = new ContainerHost(join(root, 'work'), holder, pid);
    try {
      await host.run(PROBE);
      return host;
    } catch (error) {
      await host.close();
      return `Podman cannot run a container: ${(error as Error).message.trim().split('\n').at(-1)}`;
    }
  }

  /** Starts a shell script, with the stand-ins of bin/. The first failed command ends it. `isOnline` is for npm. */
  spawn(script: string, { isOnline = false } = {}): ChildProcessWithoutNullStreams {
    const root = join(this.folder, '..');
    const env = {
      PATH: `${SCRIPTS}/bin:${process.env['PATH']}:/usr/sbin`,
      HOME: root,
      FOLDER: root,
      CHECKOUT,
      NODE: process.execPath,
      // .ci/run gives the extra certificates to npm alone.
      REGISTRY_CA: process.env['npm_config_cafile'] ?? process.env['NODE_EXTRA_CA_CERTS'],
      CONTAINERS_CONF: join(root, 'containers.conf'),
      CONTAINERS_STORAGE_CONF: join(root, 'storage.conf'),
    };
    const namespaces = [`--target=${this.pid}`, '--mount', `--pid=/proc/${this.pid}/ns/pid_for_children`];
    const shell = ['bash', '-ec', `cd "$FOLDER/work"\n${script}`];
    return spawn('nsenter', [...namespaces, ...(isOnline ? [] : ['--net']), ...shell], { env, detached: true });
  }

  /** Returns the script's standard output. Rejects unless it exits with 0. */
  run(script: string, options?: { readonly isOnline: boolean }): Promise<string> {
    return outputOf(this.spawn(script, options), `${script}\nThis script`);
  }

  /** Removes all containers, images and files. */
  async close(): Promise<void> {
    await outputOf(this.holder, 'Removing the containers');
  }
}
