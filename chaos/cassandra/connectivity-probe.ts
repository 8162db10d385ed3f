/** Probes the network path to a Cassandra node with a client request or an internode handshake. */
import { connect } from 'node:net';
import { crc32 } from 'node:zlib';
import { CLIENTS } from '../link-endpoints.js';
import type { PathProbe, PathProbeOptions, PathProbeResult } from '../faults/fault.js';
import { encodeCqlFrame, OPCODE } from './cql-probe.js';
import type { CassandraPlan } from './node-settings.js';

/** Returns the probe function. Direct probes use a node's listen address, proxied ones its broadcast address. */
export function cassandraProbe({ nodes, port, storagePort }: CassandraPlan): PathProbe {
  const named = new Map(nodes.map((node) => [node.id, node]));
  return async (from, to, { padding = 0, ...options }) => {
    const { host, broadcastAddress } = named.get(to)!;
    const sender = from === undefined || from === CLIENTS ? undefined : named.get(from)!.broadcastAddress;
    if (sender === undefined) {
      const question = encodeCqlFrame(OPCODE.options, Buffer.alloc(padding));
      return sendProbe({ host: from === undefined ? host : broadcastAddress, port }, question, options);
    }
    // Bandwidth probes send extra bytes, which Cassandra's internode handshake cannot carry, so skip those probes.
    if (padding > 0) return undefined;
    return sendProbe({ host: broadcastAddress, port: storagePort }, encodeHandshake(sender, storagePort), options);
  };
}

async function sendProbe(
  address: { readonly host: string; readonly port: number },
  question: Buffer,
  { timeoutMs, untilEnded = false }: PathProbeOptions,
): Promise<PathProbeResult> {
  return new Promise((resolve) => {
    const socket = connect({ ...address, noDelay: true });
    const startMs = performance.now();
    let answerMs: number | undefined;
    const finish = (ended: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ firstFrameMs: answerMs, roundTripMs: answerMs, ended });
    };
    const timer = setTimeout(() => finish(false), timeoutMs);
    for (const event of ['error', 'end', 'close']) socket.on(event, () => finish(true));
    socket.on('connect', () => socket.write(question));
    socket.on('data', () => {
      answerMs ??= performance.now() - startMs;
      if (!untilEnded) finish(false);
    });
  });
}

/** Constants of the internode protocol of Cassandra 4 and later. */
const MAGIC = 0xca552dfa;
const MESSAGING_VERSION = 12;
const SMALL_MESSAGES = 2;
const CRC_SEED = crc32(Buffer.from([0xfa, 0x2d, 0x55, 0xca]));

/** Encodes the handshake that identifies the sender. The node replies with the protocol version to use. */
function encodeHandshake(sender: string, port: number): Buffer {
  const words = Buffer.alloc(19);
  words.writeUInt32BE(MAGIC, 0);
  // The four handshake bytes: maximum, minimum and legacy protocol version, then the connection type.
  words.set([MESSAGING_VERSION, MESSAGING_VERSION, MESSAGING_VERSION, SMALL_MESSAGES], 4);
  words.set([6, ...sender.split('.').map(Number)], 8);
  words.writeUInt16BE(port, 13);
  words.writeUInt32BE(crc32(words.subarray(0, 15), CRC_SEED), 15);
  return words;
}
