/**
 * The shared secret with which nodes authenticate each other. It is generated on first use, next to the cluster file.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { link, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { FulcrumError } from '../../core/errors.js';
import { invalidArgument } from '../../core/errors.js';
import { ROOT } from '../../core/access/permissions.js';
import { ignoreInGit } from '../disk/git-ignore.js';
import { restrictToOwner, PRIVATE_FILE } from '../disk/private-files.js';

export const SECRET_FILE = 'cluster.secret';

const SECRET_BYTES = 32;

/** Returns the cluster secret, creating it if necessary. Throws INVALID_ARGUMENT if it cannot be read. */
export async function clusterSecret(clusterFile: string): Promise<Uint8Array> {
  const file = join(dirname(clusterFile), SECRET_FILE);
  const secret = await readSecretFile(file);
  if (secret === undefined) return createSecretFile(file);
  // The secret may have been copied here. A node must also start if its folder is read-only or full.
  await ignoreSecretInGit(file).catch(() => undefined);
  await restrictToOwner(file);
  return secret;
}

/** Returns undefined if the secret file does not exist. */
export function readSecret(clusterFile: string): Promise<Uint8Array | undefined> {
  return readSecretFile(join(dirname(clusterFile), SECRET_FILE));
}

/** Derives the root user's token. Anyone who can read the cluster secret already has full access. */
export function rootToken(secret: Uint8Array): string {
  return `${ROOT}:${createHmac('sha256', secret).update('fulcrum root').digest('base64url')}`;
}

export function parseSecret(text: string): Uint8Array {
  return Buffer.from(text.trim(), 'base64url');
}

async function readSecretFile(file: string): Promise<Uint8Array | undefined> {
  try {
    const secret = parseSecret(await readFile(file, 'utf8'));
    if (secret.length === SECRET_BYTES) return secret;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw unusableSecretError(file, (cause as Error).message, cause);
  }
  throw unusableSecretError(file, 'the file does not contain a valid secret');
}

/** Creates the secret atomically. If processes race, the first hard link wins and all of them read that file. */
async function createSecretFile(file: string): Promise<Uint8Array> {
  const beside = `${file}.${randomBytes(6).toString('hex')}.tmp`;
  try {
    await ignoreSecretInGit(file);
    await writeFile(beside, `${randomBytes(SECRET_BYTES).toString('base64url')}\n`, {
      mode: PRIVATE_FILE,
      flush: true,
    });
    await link(beside, file);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EEXIST')
      throw unusableSecretError(file, (cause as Error).message, cause);
  } finally {
    await rm(beside, { force: true });
  }
  return (await readSecretFile(file))!;
}

function ignoreSecretInGit(file: string): Promise<void> {
  return ignoreInGit(dirname(file), SECRET_FILE);
}

function unusableSecretError(file: string, why: string, cause?: unknown): FulcrumError {
  const message = `The cluster secret ${file} cannot be used: ${why}. Copy the file from another node.`;
  return invalidArgument(message, cause);
}
