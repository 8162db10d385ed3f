import test from 'ava';
import { readConnectionString } from '../../../src/adapters/cluster-file/connection-string.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { Authority, certificateFolder } from '../../integration/edge/certificates.js';

test('a connection string names the nodes, the user and the certificates', async (t) => {
  t.deepEqual(await readConnectionString('fulcrum://db1:7401,[::1]:7402'), {
    nodes: ['db1:7401', '[::1]:7402'],
    token: undefined,
  });
  t.deepEqual(await readConnectionString('fulcrum://ada%40example:s3cret_-@db1:7401/'), {
    nodes: ['db1:7401'],
    token: 'ada@example:s3cret_-',
  });
  const files = await certificateFolder(await Authority.make('ours'), ['n1']);
  t.teardown(() => files.remove());
  const at = `tls=${encodeURIComponent(files.folder)}`;
  const { tls } = await readConnectionString(`fulcrum://client:x@db1:7401/?${at}&name=kv.example`);
  t.is(tls?.name, 'kv.example');
  t.regex(Buffer.from(tls!.ca).toString(), /BEGIN CERTIFICATE/);
});

test('if both the certificate and the key are missing, the error always names the certificate', async (t) => {
  const files = await certificateFolder(await Authority.make('ours'), ['n1']);
  t.teardown(() => files.remove());
  const text = `fulcrum://ada:x@db1:7401/?tls=${encodeURIComponent(files.folder)}`;
  // Many concurrent calls would expose parallel file reads that finish in varying order.
  const refusals = await Promise.all(
    Array.from({ length: 2_000 }, () => readConnectionString(text).then(String, String)),
  );
  t.is(new Set(refusals).size, 1);
  t.regex(refusals[0]!, /ada\.pem, which cannot be/);
});

test('an invalid connection string is rejected without revealing its secret', async (t) => {
  for (const text of [
    'fulcrum://ada:hidden@db1',
    'fulcrum:ada:hidden@db1:7401',
    'fulcrum://ada:hidden%@db1:7401',
    'fulcrum://ada:hidden@db1:7401/?tlss=certs',
  ]) {
    const error = await t.throwsAsync(readConnectionString(text), { instanceOf: FulcrumError });
    t.is(error.code, 'INVALID_ARGUMENT');
    t.false(error.message.includes('hidden'), text);
  }
});
