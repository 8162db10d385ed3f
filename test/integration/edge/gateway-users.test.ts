import test from 'ava';
import { sharedCluster } from '../shared-cluster.js';
import { startGatewayProcess } from './gateway-process.js';

test('an event stream stays open while 64 other users make requests', async (t) => {
  const cluster = await sharedCluster({ nodes: 1, replicas: 1 });
  const { url } = await startGatewayProcess(t, cluster);
  // A cluster without users accepts any token, and the gateway still keeps a client for each.
  const as = (user: number): RequestInit => ({ headers: { authorization: `Bearer user${user}:secret` } });
  const stream = await fetch(`${url}/kv/news/?watch`, as(0));
  for (let user = 1; user <= 64; user += 1)
    t.is((await fetch(`${url}/kv/news/1`, { ...as(user), method: 'HEAD' })).status, 404);
  await fetch(`${url}/kv/news/2`, { method: 'PUT', body: 'hello' });
  let text = '';
  for await (const chunk of stream.body!.pipeThrough(new TextDecoderStream()))
    if ((text += chunk).includes('hello')) break;
  t.regex(text, /"key":"news\/2"/);
});
