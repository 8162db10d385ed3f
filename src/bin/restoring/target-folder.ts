/**
 * The data folder that a restore fills. A marker takes the place of the identity file until the data is complete, so no
 * node can have served what a repeated restore deletes. Everything happens inside the folder, because it may be a mount
 * point, or the only place that this user can write.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isAlive } from '../../../cluster/processes/run-file.js';
import { CREATION_TIME_FILE, writeCreationTime } from '../../adapters/disk/creation-time.js';
import {
  readRestoreMarker,
  replaceRestoreMarker,
  writeRestoreMarker,
  type RestoreMarker,
} from '../../adapters/disk/data-folder.js';
import { PRIVATE_FOLDER, syncFolder } from '../../adapters/disk/private-files.js';
import { openFailure } from '../../adapters/disk/store-failures.js';
import { invalidArgument, messageOf } from '../../core/errors.js';

/** Entries that hold no data: those of a new volume, of a refused start, and of an interrupted write of the marker. */
const NO_DATA = /^(lost\+found|\.gitignore|node\.log(\.\d+)?|identity\.json\.\d+\.tmp|identity\.\d+\.stamp)$/;
const DRAFT = /^restoring-[0-9a-f]{12}$/;
const RESTORED_PARTS = new Set(['store', 'log', 'users.json', CREATION_TIME_FILE]);

interface FolderContent {
  readonly marker?: RestoreMarker | undefined;
  /** Entries that an unfinished restore wrote. */
  readonly leftovers: readonly string[];
  readonly hasData: boolean;
}

export class TargetFolder {
  /** The subfolder in which the data is built. Each run has its own, so that two runs never mix their files. */
  readonly draft: string;
  #marker: RestoreMarker | undefined;

  constructor(
    readonly id: string,
    readonly path: string,
  ) {
    this.draft = join(path, `restoring-${randomBytes(6).toString('hex')}`);
  }

  /** Whether this run has marked the folder and has not completed it. */
  get isMarked(): boolean {
    return this.#marker !== undefined;
  }

  /** Throws INVALID_ARGUMENT if the folder is unreadable, or if another restore is writing to it. */
  async inspect(): Promise<FolderContent> {
    const content = await this.#read().catch((cause: unknown): FolderContent => {
      if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return { leftovers: [], hasData: false };
      const message = `The data folder of node ${this.id} cannot be read: ${messageOf(cause)}. Nothing was changed. Fix the path or its permissions, or restore into another folder with --cluster.`;
      throw invalidArgument(message, cause);
    });
    if (content.marker === undefined || !isAlive(content.marker)) return content;
    throw invalidArgument(
      `Process ${content.marker.pid} is already restoring into ${this.path}. Nothing was changed. Wait for it, or stop it.`,
    );
  }

  /** Marks the folder and creates an empty draft. Throws INVALID_ARGUMENT if the node has data. */
  async begin(marker: RestoreMarker): Promise<void> {
    const { leftovers, hasData } = await this.inspect();
    if (hasData) throw hasDataError(this);
    try {
      const created = await mkdir(this.path, { recursive: true, mode: PRIVATE_FOLDER });
      for (const name of leftovers) await rm(join(this.path, name), { recursive: true, force: true });
      await this.#mark(marker);
      if (created !== undefined) await syncFolder(dirname(this.path));
      await mkdir(this.draft, { mode: PRIVATE_FOLDER });
    } catch (error) {
      throw openFailure(this.path, error);
    }
  }

  /** Moves the complete draft into place. The node still cannot start. */
  async prepare(backup: string): Promise<void> {
    await this.#mark({ ...(await this.#requireOwnMarker()), backup });
    await writeCreationTime(this.draft, Date.now());
    for (const name of await readdir(this.draft)) await rename(join(this.draft, name), join(this.path, name));
    await rmdir(this.draft);
    await syncFolder(this.path);
  }

  /** Lets the node start. Call {@link prepare} first. */
  async commit(cluster: string): Promise<void> {
    await this.#requireOwnMarker();
    await replaceRestoreMarker({ folder: this.path, cluster, node: this.id });
    this.#marker = undefined;
  }

  /** Frees the draft's disk space. The marker stays. */
  discard(): Promise<void> {
    return rm(this.draft, { recursive: true, force: true });
  }

  async #read(): Promise<FolderContent> {
    const names = (await readdir(this.path)).filter((name) => !NO_DATA.test(name));
    const marker = await readRestoreMarker(this.path);
    const leftovers = names.filter(
      (name) => DRAFT.test(name) || (marker?.backup !== undefined && RESTORED_PARTS.has(name)),
    );
    return { marker, leftovers, hasData: names.length > leftovers.length + (marker === undefined ? 0 : 1) };
  }

  async #mark(marker: RestoreMarker): Promise<void> {
    await writeRestoreMarker(this.path, this.id, marker);
    this.#marker = marker;
  }

  async #requireOwnMarker(): Promise<RestoreMarker> {
    const found = await readRestoreMarker(this.path);
    if (found !== undefined && isDeepStrictEqual(found, this.#marker)) return found;
    this.#marker = undefined;
    throw new Error(
      `Another process changed ${this.path}, so node ${this.id} was not restored. Stop that process and repeat the restore.`,
    );
  }
}

export function hasDataError({ id, path }: TargetFolder): Error {
  return invalidArgument(
    `Node ${id} already has data in ${path}. Nothing was changed. Restore into another folder with --cluster, ` +
      'or move this data away first.',
  );
}
