/** A built release, used only through the entry points in its package.json, so that internal names do not matter. */
import { execFile, spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type * as Cluster from '../../cluster/index.js';
import type * as Sdk from '../../src/index.js';

type ExportTarget = string | { readonly [condition: string]: ExportTarget | undefined };

interface Manifest {
  readonly bin: { readonly fulcrum: string };
  readonly exports: Readonly<Record<string, ExportTarget>>;
}

const run = promisify(execFile);
/** Leave out FULCRUM_URL and similar variables, which would point commands at the developer's own cluster. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('FULCRUM_')));

export class Release {
  readonly folder: string;
  /** Maps each package export, such as `./cluster`, to the absolute path of its ES module or JSON file. */
  readonly entries: ReadonlyMap<string, string>;
  readonly #bin: string;

  constructor(
    folder: string,
    private readonly variables: Readonly<Record<string, string>> = {},
  ) {
    this.folder = resolve(folder);
    if (!existsSync(join(folder, 'dist')))
      throw new Error(`${folder} is not a built release. Run "npm run build" there.`);
    const { bin, exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;
    this.entries = new Map(Object.entries(exports).map(([name, target]) => [name, resolve(folder, fileOf(target))]));
    this.#bin = resolve(folder, bin.fulcrum);
  }

  /** Returns this release with its nodes held at a wire version. */
  heldAt(wireVersion: number): Release {
    return new Release(this.folder, { FULCRUM_WIRE_VERSION: String(wireVersion) });
  }

  load<Module = object>(entry: string): Promise<Module> {
    return import(pathToFileURL(this.entries.get(entry)!).href) as Promise<Module>;
  }

  async connect(options: Sdk.ConnectOptions): Promise<Sdk.Client> {
    return (await this.load<typeof Sdk>('.')).connect(options);
  }

  async startCluster(options: Cluster.StartClusterOptions): Promise<Cluster.LocalCluster> {
    return (await this.load<typeof Cluster>('./cluster')).startCluster(options);
  }

  /** Runs the `fulcrum` command. Rejects unless it exits with 0. */
  run(...args: string[]): Promise<{ readonly stdout: string; readonly stderr: string }> {
    return run(process.execPath, [this.#bin, ...args], { env });
  }

  /** Starts a long-running `fulcrum` command, which ends when this process exits. */
  spawn(...args: string[]): ChildProcessWithoutNullStreams {
    const child = spawn(process.execPath, [this.#bin, ...args], { env: { ...env, ...this.variables } });
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    return child.once('exit', () => process.off('exit', kill));
  }
}

export const CURRENT = new Release(fileURLToPath(new URL('../../../', import.meta.url)));
/** The directory that has one subdirectory of API snapshots and stored data per release. */
export const RECORDINGS = join(CURRENT.folder, 'test', 'fixtures', 'releases');

/** The commit of the only release from which a rolling upgrade is supported. */
export const PREVIOUS_RELEASE = /^previous_release=(\w+)/m.exec(
  readFileSync(join(CURRENT.folder, '.ci', 'run'), 'utf8'),
)![1]!;

/** Builds a commit of this repository in an empty folder, with the dependencies of its own lock file. */
export async function buildRelease(commit: string, folder: string): Promise<Release> {
  const archive = join(folder, 'source.tar');
  await run('git', ['archive', '--output', archive, '--end-of-options', commit], { cwd: CURRENT.folder }).catch(
    (cause: unknown) => {
      throw new Error(
        `${commit} is neither a folder nor a commit here. In a shallow clone, run "git fetch --unshallow".`,
        { cause },
      );
    },
  );
  await run('tar', ['-xf', archive], { cwd: folder });
  await run('npm', ['run', 'build'], { cwd: folder });
  return new Release(folder);
}

export async function terminate(child: ChildProcessWithoutNullStreams): Promise<void> {
  if (child.kill('SIGTERM')) await once(child, 'exit');
}

function fileOf(target: ExportTarget): string {
  return typeof target === 'string' ? target : fileOf(target['import'] ?? target['default']!);
}
