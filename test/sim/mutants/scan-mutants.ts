/** Planted bugs in range reads (docs/protocol.md rule 22). */
import type { Mutant } from './mutant.js';

export const SCAN_MUTANTS: readonly Mutant[] = [
  {
    name: 'a backup that takes a record without the listed ballot',
    file: 'node/scan/backup-range-read',
    find: 'listed === ballotText(record.accepted)',
    by: 'true',
  },
  {
    name: 'a backup that omits disputed keys',
    file: 'node/scan/agreed-ballots',
    find: "status === 'deleted' ||",
    by: "status !== 'live' ||",
  },
  {
    name: 'a digest accepted without comparing it',
    file: 'core/scan/range-digest',
    find: 'a.every((word, index) => word === b[index])',
    by: 'true',
  },
  {
    name: 'a range read that asks no peer',
    file: 'node/scan/replica-choice',
    find: 'if (findUncovered(others) === undefined)',
    by: '',
  },
  {
    name: 'a range read that misses unflushed keys',
    file: 'node/log/pending-changes',
    find: 'added.add(key);',
    by: ';',
  },
  {
    name: 'a cached key order that misses new keys',
    file: 'node/replica/key-order-cache',
    find: 'if (this.#covered.has(key))',
    by: 'if (false)',
  },
  {
    name: 'a range read that lists a cached record before it is durable',
    file: 'node/replica/range-loader',
    find: 'cached?.commit === 0',
    by: 'cached !== undefined',
  },
  {
    name: 'a range read that returns a minority value',
    file: 'core/scan/range-merge',
    find: 'countBits(holding) >=',
    by: 'countBits(answered) >=',
  },
  {
    name: 'a scan that omits an expired value without a tombstone',
    file: 'node/scan/page-call',
    find: 'isConsensus(deps.policy(), level)',
    by: 'false',
  },
  {
    name: 'a value that expires during a round reported absent without a tombstone',
    file: 'node/reads/read-call',
    find: 'this.#chosenExpired = state;',
    by: 'this.#chosenExpired = state; return this.#answer({ accepted, state, holding, answered }, 1);',
  },
  {
    name: 'a deleted range skipped although a key was created in it',
    file: 'node/scan/range-reader',
    find: 'reply.created === null',
    by: 'true',
  },
  {
    name: 'a deleted range confirmed by a restarted replica',
    file: 'node/scan/local-range',
    find: 'check?.since.incarnation === self.incarnation',
    by: 'check !== null',
  },
  {
    name: 'a deleted range confirmed after its creation history overflowed',
    file: 'node/replica/created-keys',
    find: '&& this.count - position <= this.capacity',
    by: '',
  },
  {
    name: 'a creation mark that includes keys that are not durable',
    file: 'node/scan/local-range',
    find: 'created.durable',
    by: 'created.count',
  },
  {
    name: 'a range read that ignores epochs',
    file: 'node/scan/scan-service',
    find: 'own?.policy === theirs.policy && own.config === theirs.config',
    by: 'true',
  },
];
