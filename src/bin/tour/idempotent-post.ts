/** Shows a POST to the HTTP gateway that is repeated because its response was lost. */
import { randomUUID } from 'node:crypto';
import { connect, createServer, type Server } from 'node:net';
import { startCluster } from '../../../cluster/start-cluster.js';
import { fact, warning } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import { listen } from '../../edge/http-server.js';
import { startLocalGateway } from './local-gateway.js';
import { TIMEOUT_MS, type Pattern } from './pattern.js';

const PREFIX = 'orders/';

export const idempotentPost: Pattern = {
  name: 'idempotent-post',
  title: 'Idempotent POST',
  lead: 'A client that gets no response cannot know whether its request was applied. An idempotency key lets the server recognize a repeat. Here, a client posts one order to the HTTP gateway, the network drops the response, and the client tries again.',
  manual: 'docs/interfaces/gateway.md#idempotent-post',
  async *run() {
    await using cluster = await startCluster({ nodes: 1 });
    await using gateway = await startLocalGateway(cluster);
    await using proxy = responseDroppingProxy(gateway.port);
    const ports = [await listen(proxy, 0, '127.0.0.1'), gateway.port];
    const client = await cluster.connect({ timeoutMs: TIMEOUT_MS });
    for (const [title, headers] of [
      ['Without an idempotency key', {}],
      ['With the same Idempotency-Key header on both attempts', { 'idempotency-key': `"${randomUUID()}"` }],
    ] as const) {
      const facts: TourFact[] = [];
      for (const port of ports) facts.push(await postOrder(port, headers));
      const orders = await client.count({ prefix: PREFIX });
      yield { title, facts: [...facts, fact(`Orders in the store: ${orders}.`, { orders }, orders !== 1)] };
      await client.deletePrefix(PREFIX);
    }
  },
};

/** Forwards a request, and closes the connection as soon as the response begins. */
function responseDroppingProxy(port: number): Server {
  return createServer((client) => {
    const server = connect(port, '127.0.0.1');
    const drop = (): void => {
      client.destroy();
      server.destroy();
    };
    client.on('error', drop).pipe(server).on('error', drop).on('close', drop).on('data', drop);
  });
}

async function postOrder(port: number, headers: Readonly<Record<string, string>>): Promise<TourFact> {
  const request = `POST /kv/${PREFIX}`;
  const response = await fetch(`http://127.0.0.1:${port}/kv/${PREFIX}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify({ article: 'book' }),
  }).catch(() => undefined);
  if (response === undefined) return warning(`${request}: the connection closes without a response.`, { status: null });
  await response.arrayBuffer();
  const { status, statusText } = response;
  const replayed = response.headers.get('idempotency-replayed') === 'true';
  return fact(`${request}: ${status} ${statusText}${replayed ? ', Idempotency-Replayed: true' : ''}.`, {
    status,
    replayed,
  });
}
