/** The gateway's links behind nginx, configured as in docs/gateway.md. */
import { readFile } from 'node:fs/promises';
import test from 'ava';
import { NGINX } from '../connections/nginx.js';
import { sharedCluster } from '../shared-cluster.js';
import { startGatewayProcess } from './gateway-process.js';
import { startHttpProxy } from './http-proxy.js';

(NGINX === undefined ? test.skip : test)('Location, Link and the status page work under a sub-path', async (t) => {
  const gateway = await startGatewayProcess(t, await sharedCluster());
  const manual = await readFile(new URL('../../../../docs/gateway.md', import.meta.url), 'utf8');
  const location = /location \/store\/ \{[^}]+\}/.exec(manual)![0].replace('http://127.0.0.1:8080', gateway.url);
  const base = `${await startHttpProxy(t, gateway.url, location)}/store/`;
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

test('a forwarded prefix is used only if it is a path', async (t) => {
  const { url } = await startGatewayProcess(t, await sharedCluster());
  const ignored = ['', '/', '//a.example', '/\\a.example', 'https://a.example', '/a>', '/a?b'].map((text) => [
    text,
    '',
  ]);
  for (const [given, used] of [['/a/', '/a'], ['/a, /b/c', '/a/b/c'], ...ignored]) {
    const init = { method: 'POST', body: 'v', headers: { 'x-forwarded-prefix': given! } };
    const { headers } = await fetch(`${url}/kv/forwarded/`, init);
    t.is(headers.get('location')!.split('/kv/')[0], used, given);
  }
});
