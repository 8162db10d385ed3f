/** Creating certificates with `fulcrum certs` and renewing them under load. */
import { X509Certificate } from 'node:crypto';
import { copyFile, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { CERTIFICATE_FILES } from '../../../src/adapters/cluster-file/certificate-files.js';
import { readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { connect } from '../../../src/index.js';
import { cliIn, workFolder } from '../cli/run-cli.js';
import { until } from '../../until.js';

const ADDRESSES = ['127.0.0.1', '127.0.0.1', '127.0.0.1'];

test('fulcrum certs creates all certificates of a cluster and renews them without a failed call', async (t) => {
  t.timeout(180_000);
  const folder = await workFolder(t);
  const run = cliIn(folder);
  const at = ['--cluster', 'cluster.json'];
  const created = await run('certs', 'create', '--for', ADDRESSES.join(','), '--days', '10', ...at);
  t.is(created.code, 0, created.err);
  t.is((await run('certs', 'client', 'ada', ...at)).code, 0);
  t.regex((await run('certs', 'client', 'ada', ...at)).err, /"ada" already has a certificate/);
  const certs = (name: string): string => join(folder, 'certs', name);
  t.is((await stat(certs('n1.key'))).mode & 0o077, 0);

  await run('init', 'localhost');
  t.deepEqual((await readClusterFile(join(folder, 'cluster.json')))?.topology.tls, CERTIFICATE_FILES);

  const client = { cert: certs('ada.pem'), key: certs('ada.key') };
  const tls = { ca: certs('ca.pem'), cert: certs('{id}.pem'), key: certs('{id}.key'), client };
  const cluster = await startCluster({ tls });
  t.teardown(() => cluster.stop());
  const status = await run('status', '--cluster', cluster.file);
  t.regex(status.err, /warning The certificate of n1 expires in \d days: renew it with `npx fulcrum certs renew`/);
  // A copy of the cluster file has neither the data folders nor the secret beside it, as on another machine.
  await copyFile(cluster.file, join(folder, 'remote.json'));
  t.regex((await run('scrub', '--cluster', 'remote.json')).out, /No damage was found/);

  const db = await cluster.connect({ timeoutMs: 30_000 });
  const load = { isOver: false };
  const calls = until(() => db.put('key', 'renewing', { level: 'QUORUM' }).then(() => load.isOver));
  const before = await readFile(certs('n1.pem'));
  t.is((await run('certs', 'renew', ...at)).code, 0);
  t.not(new X509Certificate(before).validTo, new X509Certificate(await readFile(certs('n1.pem'))).validTo);
  const expiry = async (http: string): Promise<number> => {
    const page = await (await fetch(`http://${http}/metrics`)).text();
    return Number(/^fulcrum_certificate_expiry_timestamp_seconds\{certificate="node"\} (\S+)$/m.exec(page)?.[1]);
  };
  for (const { http } of cluster.nodes)
    await until(async () => (await expiry(http)) * 1_000 > Date.now() + 300 * 86_400_000);
  const again = await connect({ cluster: cluster.file });
  await again.put('key', 'new');
  load.isOver = true;
  await calls;
  await again.close();
  t.notRegex((await run('status', '--cluster', cluster.file)).err, /warning/);

  // An invalid certificate file must not interrupt service.
  await writeFile(certs('n1.pem'), 'nonsense');
  await db.put('key', 'still');
  t.is((await db.get('key')).value, 'still');
});
