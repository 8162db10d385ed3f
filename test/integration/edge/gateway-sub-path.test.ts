/** The gateway's links behind nginx, configured as in docs/interfaces/gateway.md. */
import test, { type ExecutionContext } from 'ava';
import { NGINX } from '../connections/nginx.js';
import { AWKWARD_KEYS, documentedBlock, withAddresses } from '../documented-proxies.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { startGatewayProcess } from './gateway-process.js';
import { startHttpProxy } from './http-proxy.js';
import type { LocalCluster } from '../../../cluster/index.js';
import { AFTER_FILE } from './file-teardown.js';

const withNginx = NGINX === undefined ? test.serial.skip : test.serial;

let cluster: LocalCluster;
let gateway: string;

test.before(async () => {
  cluster = await sharedCluster({ nodes: 1, replicas: 1 });
  gateway = (await startGatewayProcess(AFTER_FILE, cluster)).url;
});

/** Puts the gateway behind the documented block in a server that compresses JSON, and returns the URL of the sub-path. */
async function proxied(t: ExecutionContext): Promise<string> {
  const compression = 'gzip on; gzip_types application/json;';
  const block = withAddresses(await documentedBlock('interfaces/gateway.md', 'nginx'), {
    'http://127.0.0.1:7700': gateway,
  });
  return `${await startHttpProxy(t, gateway, compression + block)}/store/`;
}

withNginx('awkward keys reach the gateway unchanged', async (t) => {
  const base = await proxied(t);
  const db = await clientOf(t, cluster);
  await db.put('config', 'keep');
  for (const key of AWKWARD_KEYS) {
    const url = `${base}kv/${encodeURIComponent(key)}`;
    t.like(await (await fetch(url, { method: 'PUT', body: key })).json(), { key });
    t.is(await (await fetch(url)).json(), key);
    t.true((await fetch(url, { method: 'DELETE' })).ok);
    t.false((await db.get(key)).found);
  }
  t.is((await db.get('config')).value, 'keep');
});

withNginx(
  'a page of the proxy’s origin can write a value of the maximum size, and another origin cannot',
  async (t) => {
    const base = await proxied(t);
    const body = JSON.stringify({ $bytes: Buffer.alloc(1024 * 1024).toString('base64') });
    const put = (origin: string): Promise<Response> =>
      fetch(`${base}kv/origin`, { method: 'PUT', body, headers: { origin, 'content-type': 'application/json' } });
    t.true((await put(new URL(base).origin)).ok);
    t.is((await fetch(`${base}kv/origin`, { method: 'DELETE', headers: { origin: 'http://a.example' } })).status, 403);
  },
);

withNginx('Location and Link work for long prefixes and dot segments', async (t) => {
  const base = await proxied(t);
  for (const prefix of ['文'.repeat(320), 'dots/..', 'dots/./a']) {
    const url = `${base}kv/${encodeURIComponent(prefix)}/`;
    for (const body of ['a', 'b']) {
      const { headers } = await fetch(url, { method: 'POST', body });
      t.is(await (await fetch(new URL(headers.get('location')!, base))).json(), body);
    }
    const { headers } = await fetch(`${url}?limit=1`);
    const next = await fetch(new URL(/<(.+)>/.exec(headers.get('link')!)![1]!, base));
    t.is(((await next.json()) as { items: unknown[] }).items.length, 1);
  }
});

withNginx('If-Match works through the documented block, and explains an ETag that gzip has weakened', async (t) => {
  const base = await proxied(t);
  const put = (url: string, headers = {}): Promise<Response> =>
    fetch(url, { method: 'PUT', body: 'x'.repeat(500), headers });
  const tagOf = async (url: string): Promise<string> => (await fetch(url)).headers.get('etag')!;
  const [documented, compressed] = [`${base}kv/tagged`, new URL('/kv/tagged', base).href];
  await put(documented);
  t.is((await put(documented, { 'if-match': await tagOf(documented) })).status, 200);

  const weak = await tagOf(compressed);
  t.regex(weak, /^W\//);
  for (const refused of [
    await put(compressed, { 'if-match': weak }),
    await fetch(compressed, { headers: { 'if-match': weak } }),
    await fetch(compressed, { method: 'DELETE', headers: { 'if-match': weak } }),
  ]) {
    t.is(refused.status, 412);
    t.regex(((await refused.json()) as { detail: string }).detail, /weak ETag never matches.*without the "W\/"/);
  }
  t.is((await put(compressed, { 'if-match': weak.slice(2) })).status, 200, 'the remedy works');
  t.notRegex(await (await put(compressed, { 'if-match': weak.slice(2) })).text(), /weak/, 'an outdated strong ETag');
});

withNginx('a caching proxy serves an outdated value only if the gateway has --max-age', async (t) => {
  const db = await clientOf(t, cluster);
  const readsAround = async (upstream: string, key: string): Promise<unknown[]> => {
    const proxy = await startHttpProxy(t, upstream, 'proxy_cache cache; proxy_cache_valid any 1h;');
    const reads = [];
    for (const value of ['old', 'new']) {
      await db.put(key, value);
      reads.push(await (await fetch(`${proxy}/kv/${key}`)).json());
    }
    return reads;
  };
  t.deepEqual(await readsAround(gateway, 'revalidated'), ['old', 'new']);
  const { url } = await startGatewayProcess(t, cluster, '--max-age', '1h');
  t.deepEqual(await readsAround(url, 'cached'), ['old', 'old']);
  t.like(await (await fetch(`${url}/cache`)).json(), { lookups: { miss: 1, hit: 0 } }, 'the proxy served the second');
});

withNginx('an event stream passes through the sub-path', async (t) => {
  const base = await proxied(t);
  const stream = await fetch(`${base}kv/events/?watch`);
  await fetch(`${base}kv/events/1`, { method: 'PUT', body: 'hello' });
  let text = '';
  for await (const chunk of stream.body!.pipeThrough(new TextDecoderStream()))
    if ((text += chunk).includes('hello')) break;
  t.regex(text, /"key":"events\/1"/);
});

withNginx('Location, Link and the status page work under a sub-path', async (t) => {
  const base = await proxied(t);
  const follow = (target: string, init?: RequestInit): Promise<Response> => {
    const { href } = new URL(target, base);
    t.true(href.startsWith(base), href);
    return fetch(href, init);
  };
  for (const body of ['a', 'b', 'c']) {
    const created = await follow('kv/sub%20path/', { method: 'POST', body });
    t.is(await (await follow(created.headers.get('location')!)).json(), body);
  }
  const values: string[] = [];
  for (let next: string | undefined = 'kv/sub%20path/?limit=1'; next !== undefined;) {
    const page = await follow(next);
    values.push(...((await page.json()) as { items: { value: string }[] }).items.map(({ value }) => value));
    next = /<(.+)>/.exec(page.headers.get('link') ?? '')?.[1];
  }
  t.deepEqual(values.sort(), ['a', 'b', 'c']);
  for (const [, href] of (await (await follow('')).text()).matchAll(/<a href="(.+?)"/g))
    t.true((await follow(href!)).ok);
});

test.serial('a forwarded prefix is used only if it is a path', async (t) => {
  const ignored = ['', '/', '//a.example', '/\\a.example', 'https://a.example', '/a>', '/a?b'].map((text) => [
    text,
    '',
  ]);
  for (const [given, used] of [['/a/', '/a'], ['/a, /b/c', '/a/b/c'], ...ignored]) {
    const init = { method: 'POST', body: 'v', headers: { 'x-forwarded-prefix': given! } };
    const { headers } = await fetch(`${gateway}/kv/forwarded/`, init);
    t.is(headers.get('location')!.split('/kv/')[0], used, given);
  }
});
