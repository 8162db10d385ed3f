/** Checks issued and renewed certificates with OpenSSL's strict RFC 5280 verification. */
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { CertificateFolder } from '../../../src/adapters/cluster-file/certificate-folder.js';
import { fixture } from '../../fixtures/fixture.js';

async function newFolder(t: ExecutionContext): Promise<CertificateFolder> {
  const parent = await mkdtemp(join(tmpdir(), 'fulcrum-certs-'));
  t.teardown(() => rm(parent, { recursive: true }));
  const folder = new CertificateFolder(join(parent, 'cluster.json'));
  await mkdir(folder.path);
  return folder;
}

async function openssl({ path }: CertificateFolder, ...args: string[]): Promise<string> {
  return (await promisify(execFile)('openssl', args, { cwd: path })).stdout;
}

/** Asserts strict validity, and that no name is a PrintableString with other characters, which Go cannot parse. */
async function conforms(t: ExecutionContext, folder: CertificateFolder, name: string, purpose: string): Promise<void> {
  const file = `${name}.pem`;
  t.regex(await openssl(folder, 'verify', '-x509_strict', '-purpose', purpose, '-CAfile', 'ca.pem', file), /OK/);
  t.notRegex(await openssl(folder, 'asn1parse', '-in', file), /PRINTABLESTRING.*[_@]/);
}

test('a CA whose certificate cannot be looked up is not replaced by a new one', async (t) => {
  const folder = await newFolder(t);
  await writeFile(join(folder.path, 'ca.key'), 'the only copy');
  await symlink('ca.pem', join(folder.path, 'ca.pem'));
  await t.throwsAsync(folder.authority('new'), { message: /ELOOP/ });
  t.is(await readFile(join(folder.path, 'ca.key'), 'utf8'), 'the only copy');
});

test('new certificates pass strict verification, whatever characters their names hold', async (t) => {
  const folder = await newFolder(t);
  const { cert } = await folder.authority(`${'a_'.repeat(32)} authority`);
  t.is(new X509Certificate(cert).subject, `CN=${'a_'.repeat(32)}`, 'a common name has at most 64 characters');
  await folder.addNode('node_1', ['db.example'], 1);
  await folder.addClient('ada@example.org', 1);
  await conforms(t, folder, 'node_1', 'sslserver');
  await conforms(t, folder, 'ada@example.org', 'sslclient');
  await t.throwsAsync(conforms(t, folder, 'ada@example.org', 'sslserver'), { message: /purpose/ });
  t.deepEqual(await folder.renew(2), { renewed: ['ada@example.org', 'node_1'], failed: [] });
  await conforms(t, folder, 'node_1', 'sslclient');
});

for (const name of ['plain', 'underscore']) {
  test(`a CA created by release 0.1.0 issues and renews certificates, and old and new files work together (${name})`, async (t) => {
    const recorded = fixture(`authority-fd80d53/${name}`);
    const folder = await newFolder(t);
    await cp(recorded, folder.path, { recursive: true });
    const verify = (ca: string, cert: string): Promise<string> => openssl(folder, 'verify', '-CAfile', ca, cert);
    await t.throwsAsync(conforms(t, folder, 'n1', 'sslserver'), { message: /Key Identifier/ });
    await folder.addClient('ada', 1);
    t.regex(await verify(join(recorded, 'ca.pem'), 'ada.pem'), /OK/);

    t.deepEqual(await folder.renew(1), { renewed: ['ca', 'ada', 'n1', 'shop_api'], failed: [] });
    await conforms(t, folder, 'n1', 'sslserver');
    await conforms(t, folder, 'shop_api', 'sslclient');
    t.regex(await verify(join(recorded, 'ca.pem'), 'n1.pem'), /OK/);
    t.regex(await verify('ca.pem', join(recorded, 'n1.pem')), /OK/);
    const read = async (at: string, file: string): Promise<X509Certificate> =>
      new X509Certificate(await readFile(join(at, file)));
    const [before, after] = [await read(recorded, 'n1.pem'), await read(folder.path, 'n1.pem')];
    t.true(after.publicKey.equals(before.publicKey));
    t.like(after, { subject: before.subject, subjectAltName: before.subjectAltName });
    t.is((await read(folder.path, 'ca.pem')).validTo, (await read(recorded, 'ca.pem')).validTo);
    t.deepEqual(await folder.renew(1), { renewed: ['ada', 'n1', 'shop_api'], failed: [] });
  });
}

test("another tool's CA keeps its certificate, and issues under its own name and key identifier", async (t) => {
  const folder = await newFolder(t);
  const extensions = ['keyUsage=critical,keyCertSign', 'subjectKeyIdentifier=01020304', 'authorityKeyIdentifier=none'];
  await openssl(
    folder,
    ...'req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -utf8 -subj /O=Müller/CN=Root'.split(' '),
    ...extensions.flatMap((extension) => ['-addext', extension]),
  );
  await folder.addClient('ada', 1);
  t.deepEqual(await folder.renew(1), { renewed: ['ada'], failed: [] });
  await conforms(t, folder, 'ada', 'sslclient');
});
