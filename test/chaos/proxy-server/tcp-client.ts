/** A TCP test client that records the data it receives and its timing. */
import { connect, type Socket } from 'node:net';
import { waitUntil } from '../../../cluster/processes/wait.js';

const WAIT_MS = 20_000;

export class TcpClient {
  readonly #socket: Socket;
  /** Sampled before connecting or sending, so that a stalled test process cannot underestimate a delay. */
  #actedMs: number;
  received = Buffer.alloc(0);
  /** How the connection ended; undefined while it is open. */
  end: 'closed' | 'reset' | undefined;

  private constructor(host: string, port: number) {
    this.#actedMs = performance.now();
    const socket = connect({ host, port, noDelay: true, allowHalfOpen: true });
    this.#socket = socket;
    socket.on('data', (data: Buffer) => {
      this.received = Buffer.concat([this.received, data]);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNRESET' || error.code === 'EPIPE') this.end ??= 'reset';
    });
    socket.on('end', () => (this.end ??= 'closed'));
    socket.on('close', () => (this.end ??= 'closed'));
  }

  static async to(address: string): Promise<TcpClient> {
    const [host = '', port] = address.split(':');
    const tcpClient = new TcpClient(host, Number(port));
    await new Promise((resolve) => tcpClient.#socket.once('connect', resolve).once('close', resolve));
    return tcpClient;
  }

  say(data: string | Buffer): void {
    this.#actedMs = performance.now();
    this.#socket.write(data);
  }

  /** Closes the client's side of the connection. */
  finish(): void {
    this.#socket.end();
  }

  /** Returns the milliseconds from the last send until `bytes` bytes have arrived in total. Throws on timeout. */
  async waitForBytes(bytes: number): Promise<number> {
    if (await waitUntil(() => this.received.length >= bytes, WAIT_MS)) return performance.now() - this.#actedMs;
    throw new Error(`only ${this.received.length} of ${bytes} bytes arrived`);
  }

  /** Returns the milliseconds from the last send, or from connecting, until the remote side closes the connection. */
  async ends(): Promise<number> {
    if (await waitUntil(() => this.end !== undefined, WAIT_MS)) return performance.now() - this.#actedMs;
    throw new Error('the connection was never ended');
  }

  close(): void {
    this.#socket.destroy();
  }
}
