/** Caches the users in users.json, so that a restarted node can authenticate clients without reaching its peers. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { rootToken } from '../../adapters/cluster-file/cluster-secret.js';
import { readIfExists, writeFileAtomic } from '../../adapters/disk/private-files.js';
import { userTokens } from '../../adapters/system/tokens.js';
import { UserRegistry, type UserRegistryDeps } from '../../node/users/user-registry.js';
import type { Log } from '../../ports/log.js';

const USERS_FILE = 'users.json';
const RETRY_MS = 1_000;

type LoadUsersDeps = Omit<UserRegistryDeps, 'tokens' | 'root' | 'known' | 'keep'>;

export async function loadUsers(folder: string, secret: Uint8Array, given: LoadUsersDeps): Promise<UserRegistry> {
  const file = join(folder, USERS_FILE);
  return new UserRegistry({
    ...given,
    tokens: userTokens,
    root: userTokens.hash(rootToken(secret)),
    // Let read errors propagate: treating an unreadable file as missing would disable authentication.
    known: (await readIfExists(file))?.toString(),
    keep: usersSaver(file, given.log),
  });
}

/** Repeats a failed write until it succeeds or the users change, because a stale file could admit a removed user. */
export function usersSaver(file: string, log: Pick<Log, 'error'>): (users: string) => void {
  let kept: Promise<void> = Promise.resolve();
  let latest: string | undefined;
  const save = async (users: string): Promise<void> => {
    for (let failures = 0; ; failures += 1) {
      try {
        return await writeFileAtomic(file, users);
      } catch (error) {
        if (failures === 0) log.error({ error }, `Could not save the users to ${file}; retrying`);
        await sleep(RETRY_MS, undefined, { ref: false });
        if (latest !== users) return;
      }
    }
  };
  return (users) => {
    latest = users;
    kept = kept.then(() => save(users));
  };
}

/** Writes the user accounts to users.json in the data folder of a node that has not been started yet. */
export function writeUsers(folder: string, users: string): Promise<void> {
  return writeFileAtomic(join(folder, USERS_FILE), users);
}
