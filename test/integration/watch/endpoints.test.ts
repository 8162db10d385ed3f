/** Watches through the CLI, the HTTP gateway, plain gRPC and the near cache. */
import { Client as GrpcClient, credentials } from '@grpc/grpc-js';
import test from 'ava';
import { KV_SERVICE } from '../../../src/adapters/grpc/grpc-services.js';
import type { ChangePage } from '../../../src/ports/changes.js';
import { RunningCli } from '../cli/run-cli.js';
import { startGatewayProcess } from '../edge/gateway-process.js';
import { sharedCluster } from '../shared-cluster.js';
import { until } from '../../until.js';
import { untilAnswered } from '../calls/client-helpers.js';

test.serial('`fulcrum watch` prints each change and a cursor to resume from', async (t) => {
  const cluster = await sharedCluster();
  await using db = await cluster.connect();
  await db.put('endpoints/cli/0', 'there');
  const first = new RunningCli('.', ['watch', 'endpoints/cli/', '--snapshot', '--cluster', cluster.file]);
  t.teardown(() => first.child.kill('SIGKILL'));
  await first.waitForOutput(/there/);
  await db.put('endpoints/cli/1', { price: 3 });
  await db.delete('endpoints/cli/0');
  await first.waitForOutput(/"deleted":true/);
  await first.waitForOutput(/price/);
  first.child.kill('SIGINT');
  const { code, out, err } = await first.finished;
  t.is(code, 0);
  t.true(out.includes('{"key":"endpoints/cli/1","value":{"price":3}}\n'));
  const [, cursor = ''] = /--cursor (\S+)/.exec(err) ?? [];
  await db.put('endpoints/cli/2', 'meanwhile');
  const later = new RunningCli('.', [
    'watch',
    'endpoints/cli/',
    '--json',
    '--cursor',
    cursor,
    '--cluster',
    cluster.file,
  ]);
  t.teardown(() => later.child.kill('SIGKILL'));
  await later.waitForOutput(/meanwhile/);
  const told = later.out.split('\n').find((line) => line.includes('meanwhile'))!;
  t.like(JSON.parse(told), { key: 'endpoints/cli/2', value: 'meanwhile', snapshot: false });
});

test.serial('the gateway streams changes as server-sent events and resumes from Last-Event-ID', async (t) => {
  const cluster = await sharedCluster();
  await using db = await cluster.connect();
  const { url } = await startGatewayProcess(t, cluster);
  const read = async (headers: Record<string, string>, until: string): Promise<string> => {
    const end = new AbortController();
    const response = await fetch(`${url}/kv/endpoints/http/?watch&snapshot`, { headers, signal: end.signal });
    t.is(response.headers.get('content-type'), 'text/event-stream; charset=utf-8');
    let text = '';
    for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
      text += chunk;
      if (text.includes(until)) break;
    }
    end.abort();
    return text;
  };
  await db.put('endpoints/http/1', 'first');
  const [, id = ''] = /id: (\S+)/.exec(await read({}, 'first"')) ?? [];
  await db.put('endpoints/http/2', 'second');
  const more = await read({ 'last-event-id': id }, 'second"');
  t.true(more.includes('data: {"key":"endpoints/http/2","value":"second",'));
  t.is((await fetch(`${url}/kv/endpoints/http/?watch&prefix=x`)).status, 400);
});

test.serial('a plain gRPC client can watch the keys of a node', async (t) => {
  const cluster = await sharedCluster();
  await using db = await cluster.connect();
  const { path, requestSerialize, responseDeserialize } = KV_SERVICE['Watch']!;
  const client = new GrpcClient(cluster.addresses[0]!, credentials.createInsecure());
  t.teardown(() => client.close());
  const deserialize = responseDeserialize as (bytes: Buffer) => ChangePage;
  const follow = (request: object): ChangePage[] => {
    const pages: ChangePage[] = [];
    const call = client.makeServerStreamRequest<object, ChangePage>(path, requestSerialize, deserialize, request);
    call.on('data', (page: ChangePage) => pages.push(page)).on('error', () => undefined);
    t.teardown(() => call.cancel());
    return pages;
  };
  const keysOf = (pages: readonly ChangePage[]): string[] =>
    pages.flatMap(({ changes }) => changes.map(({ key }) => key));
  const pages = follow({ from: 'endpoints/grpc/', to: 'endpoints/grpc0' });
  await until(() => pages.length > 0);
  for (const key of ['endpoints/grpc/1', 'endpoints/elsewhere', 'endpoints/grpc/2'])
    await untilAnswered(() => db.put(key, 1, { level: 'ALL', opId: key }));
  await until(() => keysOf(pages).length === 2);
  t.deepEqual(keysOf(pages), ['endpoints/grpc/1', 'endpoints/grpc/2']);
  const [{ log, position } = { log: '', position: 0 }] = pages;
  const again = follow({ from: 'endpoints/', log, position });
  await until(() => keysOf(again).length === 3);
});

test.serial('a near cache with watch enabled invalidates a key that another client changes', async (t) => {
  const cluster = await sharedCluster();
  await using other = await cluster.connect();
  await using db = await cluster.connect({ nearCache: { maxAgeMs: 600_000, watch: true } });
  const cache = db.nearCache!;
  await other.put('endpoints/cache', 'old');
  const reads = async (value: string): Promise<boolean> => (await cache.get('endpoints/cache')).value === value;
  await until(async () => (await reads('old')) && cache.held('endpoints/cache') !== undefined);
  await other.put('endpoints/cache', 'new');
  await until(() => reads('new'));
  await db.put('endpoints/cache', 'own');
  t.like(await cache.get('endpoints/cache'), { value: 'own', source: 'cache' });
});

test.serial('a plain gRPC watch cannot be resumed on another node', async (t) => {
  const cluster = await sharedCluster();
  const { path, requestSerialize, responseDeserialize } = KV_SERVICE['Watch']!;
  const firstPage = (address: string, request: object) =>
    new Promise<ChangePage>((resolve, reject) => {
      const client = new GrpcClient(address, credentials.createInsecure());
      const call = client.makeServerStreamRequest<object, unknown>(
        path,
        requestSerialize,
        responseDeserialize,
        request,
      );
      call.on('data', resolve).on('error', reject);
      t.teardown(() => client.close());
      t.teardown(() => call.cancel());
    });
  const { log, position } = await firstPage(cluster.addresses[0]!, {});
  await t.throwsAsync(firstPage(cluster.addresses[1]!, { log, position }), {
    message: /NOT_FOUND.*gateway's event stream/,
  });
  t.like(await firstPage(cluster.addresses[0]!, { log, position }), { log, position });
});

test.serial('`fulcrum watch --key` omits the keys that only start with its key', async (t) => {
  const cluster = await sharedCluster();
  await using db = await cluster.connect();
  await db.put('endpoints/one', 'first');
  await db.put('endpoints/one/more', 'other');
  const cli = new RunningCli('.', ['watch', '--key', 'endpoints/one', '--snapshot', '--cluster', cluster.file]);
  t.teardown(() => cli.child.kill('SIGKILL'));
  await cli.waitForOutput(/first/);
  await db.put('endpoints/one/more', 'other');
  await db.put('endpoints/one', 'second');
  await cli.waitForOutput(/second/);
  t.notRegex(cli.out, /other/);
});
