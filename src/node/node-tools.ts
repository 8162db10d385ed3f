/** Builds the context that all modules of a node share. */
import { ATTEMPT_TIMEOUT_MS, CLOCK_BOUND_MS } from '../core/defaults.js';
import { attemptTime } from '../core/limits/attempt-time.js';
import { ReceiptShapes } from '../core/receipt.js';
import { BallotMint } from '../core/register/hlc.js';
import type { Ring } from '../core/ring.js';
import type { NodeOptions } from './node-options.js';
import type { HeardLogs } from './peers/heard-logs.js';
import { PeerLinks } from './peers/peer-links.js';
import { heardNoteOf } from './replica/node-memory.js';
import { Replica } from './replica/replica.js';
import type { Admission } from './requests/admission.js';
import { KeyQueue } from './requests/key-queue.js';
import { OwnerRound } from './requests/owner-round.js';
import { OpenRounds } from './requests/round.js';
import { CallsInProgress, type Tools } from './requests/tools.js';

export function toolsOf(options: NodeOptions, heard: HeardLogs, ring: Ring, admission: Admission): Tools {
  const { self, clock, random, memory } = options;
  const { stand, floor, seats } = memory;
  const { addresses } = seats.layout ?? options.cluster;
  const tools: Tools = {
    self,
    clock,
    random,
    log: options.log,
    replica: new Replica({ ...options, floor, besides: () => heardNoteOf(heard) }),
    ring,
    links: new PeerLinks({ ...options, self: self.node, heard, addresses }),
    queue: new KeyQueue(),
    calls: new CallsInProgress(clock),
    mint: new BallotMint(self, CLOCK_BOUND_MS * 1_000, () => random.hex64()),
    shapes: new ReceiptShapes(stand.policy, self.node, stand.settled),
    patienceMs: () => attemptTime(ATTEMPT_TIMEOUT_MS, admission.requests, admission.bytes),
    counters: { ownerRounds: 0, slowRounds: 0 },
    ownerWrites: new OpenRounds((_, bulk) => new OwnerRound(tools, bulk)),
    timed: () => undefined,
  };
  return tools;
}
