/**
 * A proxy in front of one Cassandra node. It can terminate TLS, and replace the response to a statement with an error.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import type { ExecutionContext } from 'ava';
import { encodeCqlFrame, HEADER_BYTES, OPCODE, encodeCqlString } from '../../../chaos/cassandra/cql-probe.js';
import { parseAddress } from '../../../src/core/cluster-file/address.js';
import type { ProtocolError } from '../../adapters/cassandra/protocol-errors.js';

export interface CqlProxy {
  readonly port: number;
  /** The error that answers the next prepared statement, after the node has executed it. */
  next: Pick<ProtocolError, 'code' | 'fields'> | undefined;
}

export async function startCqlProxy(t: ExecutionContext, address: string, tls?: TlsOptions): Promise<CqlProxy> {
  const sockets: Socket[] = [];
  const relay = (client: Socket): void => {
    const node = connect({ ...parseAddress(address)!, noDelay: true });
    const errors = new Map<number, Buffer>();
    sockets.push(client, node);
    forward(client, node, (request) => {
      if (request[4] !== OPCODE.execute || proxy.next === undefined) return request;
      errors.set(streamOf(request), errorFrame(streamOf(request), proxy.next));
      proxy.next = undefined;
      return request;
    });
    forward(node, client, (response) => {
      const error = errors.get(streamOf(response));
      errors.delete(streamOf(response));
      return error ?? response;
    });
  };
  const server = tls === undefined ? createServer(relay) : createTlsServer(tls, relay);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const proxy: CqlProxy = { port: (server.address() as AddressInfo).port, next: undefined };
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return proxy;
}

function forward(from: Socket, to: Socket, change: (frameBytes: Buffer) => Buffer): void {
  let pending = Buffer.alloc(0);
  from.on('error', () => to.destroy());
  from.on('close', () => to.end());
  from.on('data', (data: Buffer) => {
    pending = Buffer.concat([pending, data]);
    while (pending.length >= HEADER_BYTES) {
      const length = HEADER_BYTES + pending.readInt32BE(5);
      if (pending.length < length) return;
      to.write(change(pending.subarray(0, length)));
      pending = pending.subarray(length);
    }
  });
}

function streamOf(frameBytes: Buffer): number {
  return frameBytes.readInt16BE(2);
}

const RESPONSE = 0x80;
/** The size of each numeric field that is not a 4-byte integer. */
const BYTES: Readonly<Record<string, number>> = { consistencies: 2, isDataPresent: 1 };

function errorFrame(stream: number, { code, fields = {} }: NonNullable<CqlProxy['next']>): Buffer {
  const rest = Object.entries(fields).map(([name, value]) => {
    if (typeof value === 'number') return integer(value, BYTES[name] ?? 4);
    return typeof value === 'string'
      ? encodeCqlString(value)
      : Buffer.concat([integer(value.length, 2), ...value.map(encodeCqlString)]);
  });
  const frameBytes = encodeCqlFrame(
    OPCODE.error,
    Buffer.concat([integer(code, 4), encodeCqlString('injected'), ...rest]),
  );
  frameBytes[0]! |= RESPONSE;
  frameBytes.writeInt16BE(stream, 2);
  return frameBytes;
}

function integer(value: number, bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes);
  buffer.writeIntBE(value, 0, bytes);
  return buffer;
}
