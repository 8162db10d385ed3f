/** Encodes the optional bit flags at the end of a heartbeat and of a heartbeat reply. */
import { supportsFeature } from '../../core/wire-version.js';
import type { Heartbeat, HeartbeatReply } from '../../ports/peers.js';
import type { FrameReader } from './frame-reader.js';
import type { FrameWriter } from './frame-writer.js';

const IS_STOPPING = 1;
const IS_FULL = 2;

const VOTES = 1;
const REACHES_CALLER = 2;
const HAS_RELEASED_CALLER = 4;

export function writeHeartbeatFlags(writer: FrameWriter, { isStopping, isFull }: Heartbeat, wireVersion: number): void {
  const flags = (isStopping ? IS_STOPPING : 0) | (isFull ? IS_FULL : 0);
  if (flags !== 0 && supportsFeature('heartbeatFlags', wireVersion)) writer.number(flags);
}

export function readHeartbeatFlags(reader: FrameReader): Pick<Heartbeat, 'isStopping' | 'isFull'> {
  const flags = reader.isAtEnd ? 0 : reader.uint(IS_STOPPING | IS_FULL);
  return { ...((flags & IS_STOPPING) !== 0 && { isStopping: true }), ...((flags & IS_FULL) !== 0 && { isFull: true }) };
}

export function writePeerView(writer: FrameWriter, { view }: HeartbeatReply, wireVersion: number): void {
  if (view === undefined || !supportsFeature('heartbeatFlags', wireVersion)) return;
  const { votes, reachesCaller, hasReleasedCaller } = view;
  writer.number(
    (votes ? VOTES : 0) | (reachesCaller ? REACHES_CALLER : 0) | (hasReleasedCaller ? HAS_RELEASED_CALLER : 0),
  );
}

export function readPeerView(reader: FrameReader): Pick<HeartbeatReply, 'view'> {
  if (reader.isAtEnd) return {};
  const flags = reader.uint(VOTES | REACHES_CALLER | HAS_RELEASED_CALLER);
  const has = (flag: number): boolean => (flags & flag) !== 0;
  return {
    view: { votes: has(VOTES), reachesCaller: has(REACHES_CALLER), hasReleasedCaller: has(HAS_RELEASED_CALLER) },
  };
}
