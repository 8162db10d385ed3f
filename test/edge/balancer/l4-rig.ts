/** Fixtures for balancer tests: TCP backends, a balancer and clients, all closed at teardown. */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { once } from 'node:events';
import type { ExecutionContext } from 'ava';
import type { L4Backend } from '../../../src/edge/balancer/l4-node.js';
import { L4Balancer, type L4Event, type L4Options } from '../../../src/edge/balancer/l4-balancer.js';
import { Prng } from '../../sim/plan/prng.js';

export const HOST = '127.0.0.1';
/** Longer than any test. As a check interval, it disables periodic health checks. */
export const NEVER_MS = 600_000;

export interface Node {
  readonly backend: L4Backend;
  /** Stops listening and destroys open connections. */
  close(): Promise<void>;
}

export async function startNode(
  t: ExecutionContext,
  name: string,
  serve: (socket: Socket) => void = () => undefined,
  http?: L4Backend['http'],
): Promise<Node> {
  const open = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    open.add(socket);
    socket.on('close', () => open.delete(socket)).on('error', () => undefined);
    serve(socket);
  });
  const close = async (): Promise<void> => {
    if (!server.listening) return;
    const closed = once(server, 'close');
    server.close();
    for (const socket of open) socket.destroy();
    await closed;
  };
  t.teardown(close);
  return { backend: { name, address: { host: HOST, port: await listen(server) }, http }, close };
}

/** Echoes data in upper case, and closes when the peer does. */
export function echoUpperCase(socket: Socket): void {
  socket.on('data', (chunk: Buffer) => socket.write(chunk.toString().toUpperCase()));
  socket.on('end', () => socket.end());
}

export async function startBalancer(
  t: ExecutionContext,
  nodes: readonly Node[],
  options: Partial<L4Options> = {},
): Promise<{ balancer: L4Balancer; events: L4Event[] }> {
  const events: L4Event[] = [];
  const random = new Prng(1, 'balancer');
  const balancer = await L4Balancer.start({
    host: HOST,
    port: 0,
    backends: nodes.map(({ backend }) => backend),
    checkPeriodMs: NEVER_MS,
    timeoutMs: NEVER_MS,
    onEvent: (event) => events.push(event),
    random: () => random.unit(),
    ...options,
  });
  t.teardown(() => balancer.stop(1));
  return { balancer, events };
}

export interface Caller {
  readonly socket: Socket;
  /** The data received so far. */
  text: string;
  /** Resolves on close with the error code, or undefined after a clean close. */
  readonly over: Promise<string | undefined>;
}

export function call(t: ExecutionContext, { port }: { readonly port: number }): Caller {
  const socket = connect({ host: HOST, port, allowHalfOpen: true });
  t.teardown(() => socket.destroy());
  let code: string | undefined;
  socket.on('error', (error: NodeJS.ErrnoException) => (code = error.code));
  const over = new Promise<string | undefined>((resolve) => socket.on('close', () => resolve(code)));
  const caller: Caller = { socket, text: '', over };
  socket.on('data', (chunk: Buffer) => (caller.text += chunk.toString()));
  return caller;
}

async function listen(server: Server): Promise<number> {
  server.listen(0, HOST);
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}
