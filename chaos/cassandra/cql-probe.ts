/** Queries one Cassandra node over native protocol v4. The driver is not used because it fails over to other nodes. */
import { connect } from 'node:net';

const PROTOCOL_VERSION = 4;
export const HEADER_BYTES = 9;
export const OPCODE = {
  error: 0,
  startup: 1,
  ready: 2,
  authenticate: 3,
  options: 5,
  query: 7,
  result: 8,
  execute: 10,
} as const;
const TIMEOUT_MS = 2_000;

/**
 * Returns whether the node serves the query within 2 s at a consistency level of `replicas` (1, 2 or 3), or asks for a
 * login.
 */
export async function answersCql(
  address: { readonly host: string; readonly port: number },
  cql: string,
  replicas: number,
): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ ...address, noDelay: true });
    const end = (answered: boolean): void => {
      socket.destroy();
      resolve(answered);
    };
    let received = Buffer.alloc(0);
    socket.setTimeout(TIMEOUT_MS, () => end(false));
    socket.on('error', () => end(false));
    socket.on('close', () => end(false));
    socket.on('connect', () => socket.write(encodeCqlFrame(OPCODE.startup, STARTUP_BODY)));
    socket.on('data', (data: Buffer) => {
      received = Buffer.concat([received, data]);
      if (received.length < HEADER_BYTES) return;
      const opcode = received[4];
      if (opcode !== OPCODE.ready) return end(opcode === OPCODE.result || opcode === OPCODE.authenticate);
      received = received.subarray(HEADER_BYTES);
      socket.write(encodeCqlFrame(OPCODE.query, encodeQueryBody(cql, replicas)));
    });
  });
}

export function encodeCqlFrame(opcode: number, body: Buffer): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header[0] = PROTOCOL_VERSION;
  header[4] = opcode;
  header.writeInt32BE(body.length, 5);
  return Buffer.concat([header, body]);
}

const STARTUP_BODY = Buffer.concat([Buffer.from([0, 1]), encodeCqlString('CQL_VERSION'), encodeCqlString('3.0.0')]);

export function encodeCqlString(value: string): Buffer {
  const bytes = Buffer.from(value);
  return Buffer.concat([Buffer.from([bytes.length >> 8, bytes.length & 255]), bytes]);
}

/** Encodes a QUERY body. Consistency ONE, TWO and THREE are coded as 1, 2 and 3; the last byte means no parameters. */
function encodeQueryBody(cql: string, replicas: number): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(Buffer.byteLength(cql));
  return Buffer.concat([length, Buffer.from(cql), Buffer.from([0, replicas, 0])]);
}
