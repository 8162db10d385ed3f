/** Encodes the optional fields at the end of a heartbeat and of a heartbeat reply. */
import { SLOW_CAUSES } from '../../core/peers/slow-node.js';
import type { Heartbeat, HeartbeatReply } from '../../ports/peers.js';
import { readNodeName } from './columns/ballot-column.js';
import { readEnum, writeEnum } from './columns/reply-fields.js';
import type { FrameReader } from './frame-reader.js';
import type { FrameWriter } from './frame-writer.js';

const IS_STOPPING = 1;
const IS_FULL = 2;
const HAS_SUSPECT = 4;

const VOTES = 1;
const REACHES_CALLER = 2;
const HAS_RELEASED_CALLER = 4;

export function writeHeartbeatFlags(writer: FrameWriter, heartbeat: Heartbeat): void {
  const { suspect } = heartbeat;
  const flags =
    (heartbeat.isStopping ? IS_STOPPING : 0) | (heartbeat.isFull ? IS_FULL : 0) | (suspect ? HAS_SUSPECT : 0);
  if (flags !== 0) writer.number(flags);
  if (suspect === undefined) return;
  writer.text(suspect.node);
  writeEnum(writer, SLOW_CAUSES, suspect.cause);
}

export function readHeartbeatFlags(reader: FrameReader): Pick<Heartbeat, 'isStopping' | 'isFull' | 'suspect'> {
  const flags = reader.isAtEnd ? 0 : reader.uint(IS_STOPPING | IS_FULL | HAS_SUSPECT);
  return {
    ...((flags & IS_STOPPING) !== 0 && { isStopping: true }),
    ...((flags & IS_FULL) !== 0 && { isFull: true }),
    ...((flags & HAS_SUSPECT) !== 0 && {
      suspect: { node: readNodeName(reader), cause: readEnum(reader, SLOW_CAUSES) },
    }),
  };
}

export function writePeerView(writer: FrameWriter, { view, load }: HeartbeatReply): void {
  if (view === undefined) return;
  const { votes, reachesCaller, hasReleasedCaller } = view;
  writer.number(
    (votes ? VOTES : 0) | (reachesCaller ? REACHES_CALLER : 0) | (hasReleasedCaller ? HAS_RELEASED_CALLER : 0),
  );
  if (load === undefined) return;
  for (const value of [load.lagMs, load.syncMs, load.utilization, load.callsPerSecond]) writer.number(value);
}

export function readPeerView(reader: FrameReader): Pick<HeartbeatReply, 'view' | 'load'> {
  if (reader.isAtEnd) return {};
  const flags = reader.uint(VOTES | REACHES_CALLER | HAS_RELEASED_CALLER);
  const has = (flag: number): boolean => (flags & flag) !== 0;
  const view = { votes: has(VOTES), reachesCaller: has(REACHES_CALLER), hasReleasedCaller: has(HAS_RELEASED_CALLER) };
  return { view, ...readLoad(reader) };
}

function readLoad(reader: FrameReader): Pick<HeartbeatReply, 'load'> {
  if (reader.isAtEnd) return {};
  const [lagMs, syncMs] = [reader.number(), reader.number()];
  return { load: { lagMs, syncMs, utilization: reader.number(), callsPerSecond: reader.number() } };
}
