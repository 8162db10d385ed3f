/** The gateway's event stream, directly and behind nginx with default proxy settings. */
import test from 'ava';
import { NGINX } from '../connections/nginx.js';
import { startHttpProxy } from '../edge/http-proxy.js';
import { startGatewayProcess, type GatewayProcess } from '../edge/gateway-process.js';
import { sharedCluster } from '../shared-cluster.js';
import type { LocalCluster } from '../../../cluster/index.js';
import { AFTER_FILE } from '../edge/file-teardown.js';

/** Reads the stream until it matches, then disconnects. */
async function readUntil(url: string, pattern: RegExp, lastId?: string): Promise<RegExpExecArray> {
  const response = await fetch(url, { headers: lastId === undefined ? {} : { 'last-event-id': lastId } });
  let text = '';
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    const match = pattern.exec(text);
    if (match !== null) return match;
  }
  throw new Error(`the stream ended without ${String(pattern)}: ${text}`);
}

// The tests run concurrently, because each waits for a heartbeat.
let cluster: LocalCluster;
let gateway: GatewayProcess;

test.before(async () => {
  cluster = await sharedCluster({ nodes: 1, replicas: 1 });
  gateway = await startGatewayProcess(AFTER_FILE, cluster);
});

const resumes = test.macro(async (t, route: 'direct' | 'nginx') => {
  t.timeout(120_000);
  await using db = await cluster.connect();
  const url = `${route === 'nginx' ? await startHttpProxy(t, gateway.url) : gateway.url}/kv/sse/${route}/?watch`;
  const [, ...ids] = await readUntil(url, /^retry: \d+\nid: (\S+)\n\n: heartbeat\nid: (\S+)\n\n/);
  await db.put(`sse/${route}/missed`, 1);
  for (const id of ids) {
    const [, data] = await readUntil(url, /data: (.*)\n\n/, id);
    t.like(JSON.parse(data!), { key: `sse/${route}/missed`, value: 1 });
  }
});

test('an idle event stream resumes from its opening id and from a heartbeat', resumes, 'direct');
(NGINX === undefined ? test.skip : test)('an event stream passes through default nginx unbuffered', resumes, 'nginx');
