/**
 * A third-party store to compare with. Its server must be on the PATH; its client is installed from npm on first use.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { THIS_CHECKOUT } from './checkout.js';
import type { Guarantees, STORE_NAMES } from '../load/compared-workloads.js';
import type { Store } from './store.js';

export interface Peer {
  readonly name: (typeof STORE_NAMES)[number];
  /** Name of the client library. */
  readonly client: string;
  /** Name of the server executable. */
  readonly program: string;
  readonly debianPackage: string;
  /** Pinned client packages. They are installed on demand and are not dependencies of this package. */
  readonly clientPackages: Readonly<Record<string, string>>;
  readonly guarantees: Guarantees;
  open(load: LoadPackage): Promise<Store>;
}

export type LoadPackage = (name: string) => unknown;

/** Returns a name that is unique for each combination of store and client. */
export function sideNameOf({ name, client }: Peer): string {
  return `${name} (${client})`;
}

/** Returns the server version, or undefined if the server is not installed. */
export function versionOf({ program }: Pick<Peer, 'program'>): string | undefined {
  const { stdout, status } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  return status === 0 ? /\d+\.\d+\.\d+/.exec(stdout)?.[0] : undefined;
}

/** Installs the client packages under node_modules/.cache, unless those versions are cached. Throws if npm fails. */
export function installClient({ client, clientPackages }: Peer): LoadPackage {
  const folder = join(THIS_CHECKOUT, 'node_modules', '.cache', 'fulcrum-bench', client);
  const wanted = JSON.stringify({ private: true, dependencies: clientPackages });
  const installed = join(folder, 'installed.json');
  if (contentOf(installed) !== wanted) {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'package.json'), wanted);
    const args = ['install', '--prefix', folder, '--ignore-scripts', '--no-package-lock', '--loglevel=error'];
    const { status, stderr } = spawnSync('npm', args, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`npm could not install the compared store's client library: ${stderr.trim()}`);
    writeFileSync(installed, wanted);
  }
  return createRequire(join(folder, 'package.json'));
}

function contentOf(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}
