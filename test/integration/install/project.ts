/** Temporary projects that install Fulcrum as a user does. */
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CHECKOUT, run, withOutput } from '../cli/consumer-project.js';

/** Environment variables to unset, because they would point commands at the developer's own cluster or repository. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(FULCRUM|GIT)_/.test(name)));

export class Project {
  constructor(readonly folder: string) {}

  /** Creates an empty CommonJS project and installs the packages into it. */
  static async install(folder: string, ...packages: string[]): Promise<Project> {
    const project = new Project(folder);
    await mkdir(folder);
    await project.write('package.json', JSON.stringify({ name: 'application', private: true }));
    await project.run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...packages);
    return project;
  }

  write(name: string, text: string): Promise<void> {
    return writeFile(join(this.folder, name), text);
  }

  /** Returns the command's standard output. Rejects unless it exits with 0. */
  async run(command: string, ...args: string[]): Promise<string> {
    return (await run(command, args, { cwd: this.folder, env }).catch(withOutput)).stdout;
  }

  node(...args: string[]): Promise<string> {
    return this.run(process.execPath, ...args);
  }

  /** Runs an installed command, and never downloads one. */
  npx(...args: string[]): Promise<string> {
    return this.run('npx', '--no', '--', ...args);
  }
}

/** Commits the working tree to a new repository that has no build or node_modules. Returns its path. */
export async function unbuiltClone(folder: string): Promise<string> {
  const clone = new Project(folder);
  await mkdir(folder);
  await clone.run('git', 'init');
  // List the source files with the new repository's git directory, so that the source folder need not be a git
  // checkout.
  const files = await clone.run('git', '--work-tree', CHECKOUT, 'ls-files', '-z', '--others', '--exclude-standard');
  for (const file of files.split('\0')) {
    if (file !== '' && existsSync(join(CHECKOUT, file)))
      await cp(join(CHECKOUT, file), join(folder, file), { recursive: true });
  }
  const settings = ['user.name=test', 'user.email=test@example.invalid', 'commit.gpgSign=false'];
  await clone.run('git', 'add', '.');
  await clone.run('git', ...settings.flatMap((setting) => ['-c', setting]), 'commit', '--quiet', '-m', 'Snapshot');
  return folder;
}

/** Runs `npm pack` and returns the tarballs of both packages. */
export async function tarballs(folder: string): Promise<string[]> {
  await mkdir(folder);
  await new Project(CHECKOUT).run('npm', 'pack', '--loglevel=error', '--pack-destination', folder);
  return (await readdir(folder)).map((name) => join(folder, name));
}
