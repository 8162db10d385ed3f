/** RESP reply types, independent of the protocol version. */

/** A reply. Numbers must be integers. Strings and bytes are sent as bulk strings, and null means no value. */
export type RespReply =
  | null
  | number
  | bigint
  | string
  | Uint8Array
  | StatusReply
  | ErrorReply
  | MapReply
  | PushReply
  | MultiReply
  | readonly RespReply[];

/** A RESP simple string, such as OK. */
export class StatusReply {
  constructor(readonly text: string) {}
}

export const OK = new StatusReply('OK');

/** The reply of an EXEC whose watched key has changed. It is recognized by identity and sent as a null array. */
export const NULL_ARRAY: readonly RespReply[] = Object.freeze([]);

/** A RESP error: an upper-case code and a message, on one line. */
export class ErrorReply extends Error {
  constructor(line: string) {
    super(line.replaceAll(/[\r\n]+/g, ' '));
  }
}

/** The error of a command that Redis would have run, but that exceeds a limit of Fulcrum. It has written nothing. */
export class LimitError extends ErrorReply {}

/** Name-value pairs: a map in RESP3, a flat array in RESP2. */
export class MapReply {
  constructor(readonly entries: readonly (readonly [string, RespReply])[]) {}
}

/** An unsolicited message: a push in RESP3, an array in RESP2. */
export class PushReply {
  constructor(readonly parts: readonly RespReply[]) {}
}

/** Several top-level replies to one command, as for SUBSCRIBE. */
export class MultiReply {
  constructor(readonly replies: readonly RespReply[]) {}
}

export type Protocol = 2 | 3;
