/** Tests what depends on the real driver and server, against one Cassandra node that requires a login. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import type { CassandraCluster } from '../../../chaos/cassandra/cassandra-cluster.js';
import { parseCassandraUrl } from '../../../src/adapters/cassandra/connection-string.js';
import { openCql, type CqlSession } from '../../../src/adapters/cassandra/cql.js';
import { COMPARE_AND_SET, READ_VALUE, WRITE_VALUE } from '../../../src/adapters/cassandra/schema.js';
import { connect, type Client, type ConnectOptions } from '../../../src/index.js';
import { PROTOCOL_ERRORS } from '../../adapters/cassandra/protocol-errors.js';
import { startSingleNode, withCassandra } from '../../chaos/cassandra/with-cassandra.js';
import { refusal } from '../calls/client-helpers.js';
import { CLI, workFolder } from '../cli/run-cli.js';
import { Authority } from '../edge/certificates.js';
import { until } from '../../until.js';
import { startCqlProxy } from './cql-proxy.js';

const TIMEOUT_MS = 30_000;
const YEAR_MS = 365 * 24 * 3_600_000;
const ADMIN = 'cassandra:cassandra';
/** A role with only the permissions that the manual lists. Its password needs percent-encoding. */
const APP = 'app:p%40ss%2Fword';

let cluster: CassandraCluster | undefined;
let starting: Promise<string> | undefined;

test.after.always('Cassandra is stopped', () => cluster?.stop());

/** Starts the node on first use, creates the keyspace and the roles, and returns the node's address. */
function node(t: ExecutionContext): Promise<string> {
  t.timeout(240_000);
  return (starting ??= start());
}

async function start(): Promise<string> {
  cluster = await startSingleNode(true);
  const [address] = cluster.addresses as [string];
  const url = `cassandra://${ADMIN}@${address}/Shop`;
  const place = await parseCassandraUrl(url);
  let admin: CqlSession | undefined;
  // The node creates its first role shortly after it starts to listen.
  await until(async () => (admin = await openCql(place, true, false).catch(() => undefined)) !== undefined);
  try {
    await promisify(execFile)(process.execPath, [CLI, 'cassandra', 'init', url, '--copies', '1']);
    for (const text of [
      "CREATE ROLE app WITH LOGIN = true AND PASSWORD = 'p@ss/word'",
      "CREATE ROLE reader WITH LOGIN = true AND PASSWORD = 'secret'",
      'GRANT SELECT ON KEYSPACE shop TO app',
      'GRANT MODIFY ON KEYSPACE shop TO app',
      'GRANT SELECT ON KEYSPACE shop TO reader',
    ])
      await admin!.run({ text, changes: false }, [], 'ONE', TIMEOUT_MS);
  } finally {
    await admin!.close();
  }
  return address;
}

async function open(t: ExecutionContext, url: string, options: ConnectOptions = {}): Promise<Client> {
  const db = await connect({ url, level: 'QUORUM', timeoutMs: TIMEOUT_MS, ...options });
  t.teardown(() => db.close());
  return db;
}

withCassandra('a role logs in with its password, and a keyspace name is case-insensitive', async (t) => {
  const address = await node(t);
  const db = await open(t, `cassandra://${APP}@${address}/Shop`);
  await db.create('login', 1, { opId: 'first' });
  const reader = await open(t, `cassandra://reader:secret@${address}/shop`);
  t.is((await reader.get('login')).value, 1);
  t.like(await refusal(reader.put('login', 2)), { code: 'PERMISSION_DENIED', definite: true, retryable: false });
  for (const login of ['app:WRONG@', 'nobody:WRONG@', '']) {
    const error = await refusal(connect(`cassandra://${login}${address}/shop`));
    t.like(error, { code: 'UNAUTHENTICATED', retryable: false });
    t.notRegex(error.message, /WRONG/);
  }
});

withCassandra('a wrong datacenter is a permanent error that lists the datacenters', async (t) => {
  const error = await refusal(connect(`cassandra://${APP}@${await node(t)}/shop?datacenter=mars`));
  t.like(error, { code: 'INVALID_ARGUMENT', retryable: false });
  t.regex(error.message, /mars.*datacenter1/);
});

withCassandra('a transaction is refused and writes nothing', async (t) => {
  const db = await open(t, `cassandra://${APP}@${await node(t)}/shop`);
  const expected = { code: 'INVALID_ARGUMENT', message: /Cassandra back end has no transactions/ };
  await t.throwsAsync(db.atomic().put('atomic/a', 1).put('atomic/b', 1).commit(), expected);
  await t.throwsAsync(db.snapshot(['atomic/a']), expected);
  t.like(await db.get('atomic/a'), { found: false });
});

withCassandra('a TTL may end before or after January 2038', async (t) => {
  const db = await open(t, `cassandra://${APP}@${await node(t)}/shop?policy=PA/EL`);
  const untilLimitMs = 2 ** 31 * 1_000 - Date.now();
  const around = [-2 * 86_400_000, -3_600_000, 0].map((ms) => untilLimitMs + ms);
  for (const ttlMs of [...[1, 10, 12, 19, 21].map((years) => years * YEAR_MS), ...around]) {
    await db.put(`put/${ttlMs}`, 1, { ttlMs });
    await db.create(`create/${ttlMs}`, 1, { ttlMs });
    for (const key of [`put/${ttlMs}`, `create/${ttlMs}`]) t.is((await db.get(key)).value, 1);
  }
});

withCassandra('a client that blocked its event loop still overwrites an earlier write', async (t) => {
  const url = `cassandra://${APP}@${await node(t)}/shop?policy=PA/EL`;
  const [a, b] = [await open(t, url), await open(t, url)];
  await a.put('late', 'start');
  for (let round = 0; round < 20; round += 1) {
    await b.get('late');
    const reading = b.get('late');
    // Let the request leave, then block while its response arrives.
    for (let turn = 0; turn < 3; turn += 1) await new Promise(setImmediate);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    await reading;
    await a.put('late', 'first');
    await (round % 2 === 0 ? b.put('late', 'second') : b.delete('late'));
    t.is((await a.get('late', { level: 'ALL' })).value, round % 2 === 0 ? 'second' : undefined);
  }
});

withCassandra('each error of the native protocol is reported with the right code and certainty', async (t) => {
  const proxy = await startCqlProxy(t, await node(t));
  const cql = await openCql(await parseCassandraUrl(`cassandra://${APP}@127.0.0.1:${proxy.port}/shop`), true);
  t.teardown(() => cql.close());
  const state = Buffer.alloc(1);
  for (const error of PROTOCOL_ERRORS) {
    const { name, read, write, transaction = write } = error;
    for (const [statement, values, code] of [
      [READ_VALUE, ['injected'], read],
      [WRITE_VALUE, [0, 1n, state, 'r', 'injected'], write],
      [COMPARE_AND_SET, [0, state, 'r', 'injected', 'r'], transaction],
    ] as const) {
      proxy.next = error;
      const failure = await refusal(cql.run(statement, values, 'QUORUM', TIMEOUT_MS));
      t.like(failure, { code, definite: code !== 'OUTCOME_UNKNOWN', cause: { code: error.code } }, name);
    }
  }
});

withCassandra('a statement that the node has forgotten is prepared again', async (t) => {
  const address = await node(t);
  const db = await open(t, `cassandra://${APP}@${address}/shop`);
  await db.put('forgotten', 1);
  const admin = await openCql(await parseCassandraUrl(`cassandra://${ADMIN}@${address}/shop`), true);
  t.teardown(() => admin.close());
  // A new column makes the node drop the table's prepared statements.
  await admin.run({ text: 'ALTER TABLE fulcrum_values ADD unused int', changes: false }, [], 'ONE', TIMEOUT_MS);
  await db.put('forgotten', 2);
  t.is((await db.get('forgotten')).value, 2);
});

withCassandra('TLS accepts a certificate for the host name, the address or `name`, and no other', async (t) => {
  const address = await node(t);
  const [authority, stranger] = await Promise.all([Authority.make('ours'), Authority.make('theirs')]);
  const ca = join(await workFolder(t), 'ca.pem');
  await writeFile(ca, authority.pem);
  const through = async (issuer: Authority, certified: string, more = ''): Promise<Client> => {
    const { cert, key } = issuer.issue('node', [certified]);
    const { port } = await startCqlProxy(t, address, { cert, key });
    return open(t, `cassandra://${APP}@localhost:${port}/shop?ca=${ca}${more}`);
  };
  for (const [certified, more] of [['localhost'], ['127.0.0.1'], ['db.test', '&name=db.test']] as const) {
    const db = await through(authority, certified, more);
    await db.put('tls', certified);
    t.is((await db.get('tls')).value, certified);
  }
  const refused = { code: 'UNAUTHENTICATED', retryable: false };
  t.like(await refusal(through(authority, 'db.test')), refused);
  t.like(await refusal(through(authority, 'localhost', '&name=db.test')), refused);
  t.like(await refusal(through(stranger, 'localhost')), refused);
});
