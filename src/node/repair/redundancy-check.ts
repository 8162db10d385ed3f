/** Decides whether the cluster still needs a record of a store that was moved aside (docs/protocol.md rule 29e). */
import { majority } from '../../core/level.js';
import { compareBallots, isNoBallot, type Ballot, type Micros } from '../../core/register/ballot.js';
import type { TransferredRecord } from '../../core/register/replica-catch-up.js';
import type { RepairContext } from './context.js';
import { requestFromPeer } from '../requests/peer-request.js';

export interface OldRecord {
  readonly key: string;
  readonly accepted: Ballot;
  /** The time of the record's version. */
  readonly writtenAt: Micros;
}

/** `unknown`: the answer depends on a replica that did not reply. */
export type Redundancy = 'redundant' | 'needed' | 'unknown';

export type RedundancyCheck = (record: OldRecord, done: (result: Redundancy) => void) => void;

type Deps = Pick<RepairContext, 'self' | 'ring' | 'replica' | 'links' | 'clock' | 'space'>;
type Done = Parameters<RedundancyCheck>[1];

/** Sorts after nearly every key, so that the reply has the ballot floor and no list of keys. */
const AFTER_ALL_KEYS = '\u{10ffff}';

/**
 * A record is redundant if a majority of its replicas has read an intact copy or successor of it, or has purged its
 * key. The check changes nothing on any replica.
 */
export function checkRedundancy(deps: Deps, epoch: number, record: OldRecord, done: Done): void {
  const { self, ring, replica, space } = deps;
  const replicas = ring.replicasOf(record.key);
  // Asking this node first saves the transfer of a value. Without headroom, its record may be waiting for disk space.
  const order = space.headroomBytes > 0 ? 1 : -1;
  const waiting = replicas.toSorted((a, b) => order * (Number(b === self.node) - Number(a === self.node)));
  const counts = { redundant: 0, needed: 0, unknown: 0 };
  const next: Done = (result) => {
    counts[result] += 1;
    if (counts.redundant >= majority(replicas.length)) done('redundant');
    else if (waiting.length > 0) ask(waiting.shift()!);
    else done(counts.redundant + counts.unknown >= majority(replicas.length) ? 'unknown' : 'needed');
  };
  const ask = (node: string): void => {
    if (node === self.node) replica.durable(record.key, (own) => next(compare(record, own)));
    else askPeer(deps, epoch, node, record, next);
  };
  ask(waiting.shift()!);
}

function askPeer(deps: Deps, epoch: number, peer: string, record: OldRecord, done: Done): void {
  const { key, accepted } = record;
  if (!deps.links.isUp(peer)) return done('unknown');
  requestFromPeer(deps, peer, { kind: 'record', key, settled: false }, 'record', (held) => {
    if (held === undefined) return done('unknown');
    if (held.state !== null) return done(compare(record, held));
    // A damaged record and a peer that is recovering give an empty reply too. Only a voter answers an inspection.
    requestFromPeer(deps, peer, { kind: 'inspect', key }, 'inspected', (header) => {
      if (header === undefined) return done('unknown');
      if (!isNoBallot(header.accepted)) return done('needed');
      requestFromPeer(deps, peer, { kind: 'ahead', after: AFTER_ALL_KEYS, epoch }, 'ahead', (reply) => {
        if (reply === undefined) done('unknown');
        else done(compareBallots(accepted, reply.floor) <= 0 ? 'redundant' : 'needed');
      });
    });
  });
}

/** A higher ballot is not enough, because an identity round gives one to an older value. */
function compare(record: OldRecord, { accepted, state }: TransferredRecord): Redundancy {
  if (state === null || state.isDamaged) return 'needed';
  const isAsNew = compareBallots(accepted, record.accepted) >= 0 && state.version.time >= record.writtenAt;
  return isAsNew ? 'redundant' : 'needed';
}
