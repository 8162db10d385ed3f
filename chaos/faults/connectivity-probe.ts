/**
 * Probes the path to a node with a raw HTTP/2 connection (RFC 9113). The server sends SETTINGS unprompted, which tests
 * the return direction; a PING reply also tests the forward direction. With TLS, any frame needs both directions.
 */
import { connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { parseAddress, type HostPort } from '../../src/core/cluster-file/address.js';
import type { Tls } from '../../src/ports/tls.js';
import {
  credentialsOf,
  type ChaosTarget,
  type PathProbe,
  type PathProbeOptions,
  type PathProbeResult,
} from './fault.js';

interface ProbeOptions extends PathProbeOptions {
  /** The client's TLS credentials; undefined for plaintext connections. */
  readonly tls: Tls | undefined;
}

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const HEADER_BYTES = 9;
const FRAME_TYPES = { settings: 4, ping: 6, unknown: 0xee } as const;
const ACK = 1;
const PADDING_FRAME_BYTES = 8_192;

async function probePath(address: string, options: ProbeOptions): Promise<PathProbeResult> {
  const at = parseAddress(address)!;
  return new Promise((resolve) => {
    const socket = openSocket(at, options.tls);
    const startMs = performance.now();
    let pingMs = startMs;
    let firstFrameMs: number | undefined;
    let roundTripMs: number | undefined;
    let received = Buffer.alloc(0);
    const finish = (ended: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ firstFrameMs, roundTripMs, ended });
    };
    const timer = setTimeout(() => finish(false), options.timeoutMs);
    socket.on('error', () => finish(true));
    socket.on('close', () => finish(true));
    socket.on('end', () => finish(true));
    socket.on(options.tls === undefined ? 'connect' : 'secureConnect', () => {
      pingMs = performance.now();
      socket.write(
        Buffer.concat([PREFACE, encodeHttp2Frame(FRAME_TYPES.settings, 0, 0), ...padding(options.padding ?? 0)]),
      );
      socket.write(encodeHttp2Frame(FRAME_TYPES.ping, 0, 8));
    });
    socket.on('data', (data: Buffer) => {
      received = Buffer.concat([received, data]);
      for (let next = peekFrame(received); next !== undefined; next = peekFrame(received)) {
        received = received.subarray(next.bytes);
        firstFrameMs ??= performance.now() - startMs;
        if (next.type !== FRAME_TYPES.ping || next.flags !== ACK) continue;
        roundTripMs = performance.now() - pingMs;
        if (options.untilEnded !== true) finish(false);
      }
    });
  });
}

function openSocket({ host, port }: HostPort, tls: Tls | undefined): Socket {
  if (tls === undefined) return connect({ host, port, noDelay: true });
  const [ca, cert, key] = [tls.ca, tls.cert, tls.key].map((pem) => Buffer.from(pem));
  const named = tls.name === undefined ? {} : { servername: tls.name };
  return connectSecurely({ host, port, ca, cert, key, ALPNProtocols: ['h2'], ...named }).setNoDelay(true);
}

function padding(bytes: number): Buffer[] {
  const count = Math.ceil(bytes / PADDING_FRAME_BYTES);
  return Array.from({ length: count }, (_, i) =>
    encodeHttp2Frame(FRAME_TYPES.unknown, 0, Math.min(PADDING_FRAME_BYTES, bytes - i * PADDING_FRAME_BYTES)),
  );
}

/** Encodes a connection-level frame (stream 0) with a zero-filled payload. */
function encodeHttp2Frame(type: number, flags: number, length: number): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES + length);
  bytes.writeUIntBE(length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  return bytes;
}

interface Frame {
  readonly type: number;
  readonly flags: number;
  /** The frame's length, including its header. */
  readonly bytes: number;
}

function peekFrame(bytes: Buffer): Frame | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const length = HEADER_BYTES + bytes.readUIntBE(0, 3);
  return bytes.length < length ? undefined : { type: bytes[3]!, flags: bytes[4]!, bytes: length };
}

export interface LinkProbeResult {
  /** Probe result for a connection opened by the sender; undefined if that path cannot be probed. */
  readonly asked: PathProbeResult | undefined;
  /** Probe result for a connection opened by the receiver; undefined if that path cannot be probed. */
  readonly answered: PathProbeResult | undefined;
  /** True if the nodes respond to direct probes. Otherwise a silent link proves nothing. */
  readonly nodesAnswer: boolean;
}

/** Probes one direction of a link through every proxy that carries it. */
export async function probeLink(
  target: ChaosTarget,
  from: string,
  to: string,
  options: PathProbeOptions,
): Promise<LinkProbeResult> {
  const probe = target.look ?? http2Probe(target);
  const { network } = target;
  const ends = [from, to].filter((id) => network.nodes.includes(id));
  // Allow for the distance between zones: one round trip for the request and one for a TLS handshake.
  const proxied = { ...options, timeoutMs: options.timeoutMs + 2 * network.baselineMs(from, to) };
  const [asked, answered, bare] = await Promise.all([
    ends.includes(to) ? probe(from, to, proxied) : undefined,
    ends.includes(from) ? probe(to, from, proxied) : undefined,
    Promise.all(ends.map((id) => probe(undefined, id, { timeoutMs: options.timeoutMs }))),
  ]);
  return { asked, answered, nodesAnswer: bare.every((probeResult) => probeResult?.roundTripMs !== undefined) };
}

function http2Probe(target: ChaosTarget): PathProbe {
  const { targets, network } = target;
  const directly = new Map(targets.map(({ id, address }) => [id, address]));
  return (from, to, options) =>
    probePath(from === undefined ? directly.get(to)! : network.address(from, to), {
      ...options,
      tls: credentialsOf(target).tls,
    });
}
