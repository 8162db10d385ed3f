/** Caches the users in users.json, so that a restarted node can authenticate clients without reaching its peers. */
import { join } from 'node:path';
import { rootToken } from '../../adapters/cluster-file/cluster-secret.js';
import { backgroundSaver } from '../../adapters/disk/background-saver.js';
import { readIfExists, writeFileAtomic } from '../../adapters/disk/private-files.js';
import { userTokens } from '../../adapters/system/tokens.js';
import { UserRegistry, type UserRegistryDeps } from '../../node/users/user-registry.js';

const USERS_FILE = 'users.json';

type LoadUsersDeps = Omit<UserRegistryDeps, 'tokens' | 'root' | 'known' | 'keep'>;

export async function loadUsers(folder: string, secret: Uint8Array, given: LoadUsersDeps): Promise<UserRegistry> {
  const file = join(folder, USERS_FILE);
  return new UserRegistry({
    ...given,
    tokens: userTokens,
    root: userTokens.hash(rootToken(secret)),
    // Let read errors propagate: treating an unreadable file as missing would disable authentication.
    known: (await readIfExists(file))?.toString(),
    keep: backgroundSaver(file, given.log),
  });
}

/** Writes the user accounts to users.json in the data folder of a node that has not been started yet. */
export function writeUsers(folder: string, users: string): Promise<void> {
  return writeFileAtomic(join(folder, USERS_FILE), users);
}
