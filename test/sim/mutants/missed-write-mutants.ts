/** Planted bugs in reads at ONE on a node that may have missed writes (docs/protocol.md rule 9). */
import type { Mutant } from './mutant.js';

export const MISSED_WRITE_MUTANTS: readonly (Mutant & { readonly scenario: string })[] = [
  {
    name: 'a read at ONE served locally before the node has caught up',
    file: 'node/coordinator',
    find: 'mayReadLocally(this.#context, replicas)',
    by: 'true',
    scenario: 'reads at ONE miss no write after a partition',
  },
  {
    name: 'a catch-up that skips recent writes',
    file: 'node/repair/anti-entropy',
    find: 'this.#compare(peer, Infinity,',
    by: 'this.#compare(peer, this.deps.context.clock.physicalMicros() - 2e6,',
    scenario: 'reads at ONE miss no write after a partition',
  },
  {
    name: 'a contact that outlasts a pause',
    file: 'node/peers/peer-links',
    find: 'nowMs - peer.lastHeardMs < SUSPECT_AFTER_MS &&',
    by: '',
    scenario: 'reads at ONE miss no write after a pause',
  },
  {
    name: 'a contact with a peer that cannot call the node',
    file: 'node/peers/peer-links',
    find: 'peer.view?.reachesCaller !== true ||',
    by: '',
    scenario: 'reads at ONE miss no write of peers that could not call the node',
  },
  {
    name: 'a scan at ONE that relies on one remote replica',
    file: 'node/scan/range-reader',
    find: 'mayReadLocally(context, replicas)',
    by: '!replicas.includes(context.self.node) || mayReadLocally(context, replicas)',
    scenario: 'a scan at ONE does not rely on another node that missed writes',
  },
];
