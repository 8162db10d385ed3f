/** What a node remembers besides its records: the floor of its range (rule 17), its policy (rule 19), who votes (rule 18). */
import { utf8Length } from '../../core/limits.js';
import { slabAllocator } from '../../core/register/small-bytes.js';
import { isIncarnation, isWellFormed, NO_BALLOT, type Ballot, type Micros } from '../../core/register/ballot.js';
import type { Membership } from '../../core/ring.js';
import type { HeardLog } from '../../core/members/log-mark.js';
import { FIRST_SEATS, type Seats } from '../../core/members/seats.js';
import { isPolicy, type Policy, type PolicyStand } from '../../core/policy.js';
import type { SettledMarks } from '../../core/repair/settled-marks.js';
import type { Note, NoteChange } from '../../ports/store.js';

export interface NodeMemory {
  readonly floor: Ballot;
  readonly stand: PolicyStand;
  /** Up to when each peer is known to hold what this node holds (core/repair/settled-marks). */
  readonly marks: Readonly<{ [peer: string]: Micros }>;
  /** The identity of its log; undefined: the disk is new, or from before this was kept. */
  readonly log?: string | undefined;
  /** How far it has heard the logs of the others to reach. */
  readonly heard: Readonly<{ [peer: string]: HeardLog }>;
  readonly seats: Seats;
  /** Why it may not vote before it has learnt from the others; undefined: nothing is known to be missing. */
  readonly doubt?: string | undefined;
  /** The members with whom the records came about; undefined: the node has not voted yet. */
  readonly members?: Membership | undefined;
}

/** How many notes are read: more than a node has of them. */
export const MEMORY_NOTES_MAX = 100;

const FLOOR = 'floor';
const STAND = 'policy';
const MARKS = 'marks';
const LOG = 'log';
const HEARD = 'heard';
const SEATS = 'seats';
const DOUBT = 'doubt';
const MEMBERS = 'members';

/** `notes`: those of the space `meta`. `policy`: of a node that remembers none. Throws where a note is damaged. */
export function memoryFrom(notes: readonly Note[], policy: Policy): NodeMemory {
  const found = <T>(name: string, none: T, isSound: (value: T) => boolean): T => {
    const value = (noteNamed(notes, name) ?? none) as T;
    if (value !== none && !isSound(value)) throw damaged(name);
    return value;
  };
  const isObject = (value: unknown): boolean => typeof value === 'object';
  return {
    floor: found<Ballot>(FLOOR, NO_BALLOT, isWellFormed),
    stand: found<PolicyStand>(STAND, { epoch: 1, policy, settled: true }, (stand) => isPolicy(stand.policy)),
    marks: found<NodeMemory['marks']>(MARKS, {}, (marks) => Object.values(marks).every(Number.isSafeInteger)),
    log: found<string | undefined>(LOG, undefined, isIncarnation),
    heard: found<NodeMemory['heard']>(HEARD, {}, isObject),
    seats: found<Seats>(SEATS, FIRST_SEATS, (seats) => Number.isSafeInteger(seats.epoch)),
    doubt: found<string | undefined>(DOUBT, undefined, (doubt) => typeof doubt === 'string'),
    members: found<Membership | undefined>(MEMBERS, undefined, (members) => Array.isArray(members?.nodes)),
  };
}

export function floorNote(floor: Ballot): NoteChange {
  return { space: 'meta', name: FLOOR, bytes: encoded(floor) };
}

export function standNote(stand: PolicyStand): NoteChange {
  return { space: 'meta', name: STAND, bytes: encoded(stand) };
}

export function marksNote(marks: SettledMarks): NoteChange {
  return { space: 'meta', name: MARKS, bytes: encoded(marks) };
}

/** Has to be on disk before the process shows itself to anybody. */
export function logNote(log: string): NoteChange {
  return { space: 'meta', name: LOG, bytes: encoded(log) };
}

/** `undefined`: there is none any more. */
export function doubtNote(doubt: string | undefined): NoteChange {
  return { space: 'meta', name: DOUBT, bytes: doubt === undefined ? null : encoded(doubt) };
}

/** What has been heard since this was last asked; undefined: nothing. */
export function heardNoteOf(logs: { unwritten(): NodeMemory['heard'] | undefined }): NoteChange | undefined {
  const heard = logs.unwritten();
  return heard && { space: 'meta', name: HEARD, bytes: encoded(heard) };
}

export function seatsNote(seats: Seats): NoteChange {
  return { space: 'meta', name: SEATS, bytes: encoded(seats) };
}

export function membersNote(members: Membership): NoteChange {
  return { space: 'meta', name: MEMBERS, bytes: encoded(members) };
}

function noteNamed(notes: readonly Note[], name: string): unknown {
  const note = notes.find((one) => one.name === name);
  if (note === undefined) return undefined;
  try {
    return JSON.parse(new TextDecoder().decode(note.bytes)) as unknown;
  } catch {
    throw damaged(name);
  }
}

/** What was heard is noted with nearly every commit, and memory of its own would cost more than all the rest. */
const allocateBytes = slabAllocator(1_024);
const toUtf8 = new TextEncoder();

function encoded(value: object | string): Uint8Array {
  const text = JSON.stringify(value);
  const bytes = allocateBytes(utf8Length(text));
  toUtf8.encodeInto(text, bytes);
  return bytes;
}

function damaged(name: string): Error {
  return new Error(`The note "${name}" on this node's disk is damaged.`);
}
