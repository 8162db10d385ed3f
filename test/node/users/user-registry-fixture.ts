import { createHash } from 'node:crypto';
import { INITIAL_USER_SNAPSHOT, formatUserSnapshot, type User } from '../../../src/core/access/permissions.js';
import { UserRegistry, type UserRegistryDeps } from '../../../src/node/users/user-registry.js';
import { FakeKv, FakeLog } from '../../adapters/transport-harness.js';
import { FakeClock } from '../../client/fake-clock.js';

export const hash = (token: string): string => createHash('sha256').update(token).digest('hex');

export const NEVER_ANY = formatUserSnapshot(INITIAL_USER_SNAPSHOT);

export function known(...users: readonly User[]): string {
  return formatUserSnapshot({ epoch: 1, users: new Map(users.map((user) => [user.name, user])) });
}

let minted = 0;

/** A user registry for tests, empty by default. The root token is `root:secret`, and new tokens end in `made`. */
export function createRegistry(given: Partial<UserRegistryDeps> = {}): UserRegistry {
  return new UserRegistry({
    own: new FakeKv(),
    mint: () => ({ time: (minted += 1), node: 'n1', incarnation: '0123456789abcdef', sub: 0 }),
    tokens: { make: () => 'made', hash },
    root: hash('root:secret'),
    isInsecure: true,
    known: NEVER_ANY,
    keep: () => undefined,
    changed: () => undefined,
    clock: new FakeClock(),
    log: new FakeLog(),
    ...given,
  });
}
