/** Planted bugs in the enabling of transactions (docs/protocol.md rule T13). */
import type { Mutant } from './mutant.js';

export const ENABLING_MUTANTS: readonly Mutant[] = [
  {
    name: 'a transaction run before transactions are enabled',
    file: 'node/request-router',
    find: 'this.deps.gate.blocks(pending)',
    by: 'false',
  },
  {
    name: 'transactions disabled by an accepted loss',
    file: 'core/members/membership-config',
    find: '...config, epoch: config.epoch + jump,',
    by: 'epoch: config.epoch + jump,',
  },
];
