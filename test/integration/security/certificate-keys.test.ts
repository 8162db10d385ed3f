/** `fulcrum certs` in an administrator's folder: it keeps private keys and hosts, and bad files lose nothing. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { cliIn, workFolder, type Finished } from '../cli/run-cli.js';

const template = mkdtempSync(join(tmpdir(), 'fulcrum-certs-'));

class AdminFolder {
  constructor(readonly folder: string) {}

  certs(line: string): Promise<Finished> {
    return cliIn(this.folder)('certs', ...line.split(' '), '--cluster', 'cluster.json');
  }

  path(file: string): string {
    return join(this.folder, 'certs', file);
  }

  cert(name: string): X509Certificate {
    return new X509Certificate(readFileSync(this.path(`${name}.pem`)));
  }

  files(suffix = ''): Record<string, string> {
    const entries = readdirSync(this.path(''), { withFileTypes: true }).filter(({ name }) => name.endsWith(suffix));
    return Object.fromEntries(
      entries.map((one) => [one.name, one.isFile() ? readFileSync(this.path(one.name), 'utf8') : 'no file']),
    );
  }

  /** Whether the original CA signed the certificate, and the key in `keys` belongs to it. */
  isValid(name: string, keys: AdminFolder = original): boolean {
    const key = createPrivateKey(readFileSync(keys.path(`${name}.key`)));
    return this.cert(name).verify(original.cert('ca').publicKey) && this.cert(name).checkPrivateKey(key);
  }
}

const original = new AdminFolder(template);

test.before(async (t) => {
  await cliIn(template)('init', 'db1', 'db2', 'db3');
  for (const line of ['create --days 5', 'client ada']) t.is((await original.certs(line)).code, 0);
});
test.after.always(() => rmSync(template, { recursive: true }));

async function adminFolder(t: ExecutionContext): Promise<AdminFolder> {
  const folder = await workFolder(t);
  cpSync(template, folder, { recursive: true });
  return new AdminFolder(folder);
}

test('a repeated create keeps every key, also one that has no certificate', async (t) => {
  const admin = await adminFolder(t);
  for (const file of ['n3.pem', 'root.pem', 'ada.pem']) rmSync(admin.path(file));
  const keys = admin.files('.key');
  const { out } = await admin.certs('create --for a,b,c');
  await admin.certs('client ada');
  t.deepEqual(admin.files('.key'), keys);
  for (const name of ['n1', 'n2', 'n3', 'root', 'ada']) t.true(admin.isValid(name), name);
  t.is(admin.cert('n2').checkHost('b'), 'b');
  t.regex(out, /kept the CA.*\nwrote certs\/n1.pem for a, db1 and kept its key/);
});

test('create replaces a missing node key and says so, but node and renew keep a key that is elsewhere', async (t) => {
  const admin = await adminFolder(t);
  for (const file of ['n2.key', 'root.key']) rmSync(admin.path(file));
  const keys = admin.files('.key');
  for (const line of ['node n2 --for db2,other', 'renew']) t.is((await admin.certs(line)).code, 0);
  t.true(admin.isValid('n2'));
  const { code, err } = await admin.certs('create');
  t.is(code, 0);
  t.deepEqual(admin.files('.key'), { ...keys, 'n2.key': readFileSync(admin.path('n2.key'), 'utf8') });
  t.true(admin.isValid('n2', admin));
  t.is(admin.cert('n2').checkHost('other'), 'other');
  t.regex(err, /n2.key was missing.*Copy both/);
  t.regex(err, /root.key is missing.*certs client root --new-key/);
});

for (const [whose, hasWarning] of [
  ["another program's", false],
  ["a cluster's", true],
] as const) {
  test(`create --for, and the commands after it, leave ${whose} cluster.json alone`, async (t) => {
    const { folder } = await adminFolder(t);
    const file = join(folder, 'cluster.json');
    if (hasWarning) rmSync(join(folder, 'certs'), { recursive: true });
    else {
      for (const ours of ['cluster.secret', 'certs/root.pem']) rmSync(join(folder, ours));
      writeFileSync(file, '{"workers":4}');
    }
    const before = readFileSync(file, 'utf8');
    const { code, err } = await cliIn(folder)('certs', 'create', '--for', 'a');
    t.deepEqual([code, err.includes('add --cluster cluster.json')], [0, hasWarning], err);
    t.is((await cliIn(folder)('certs', 'client', 'bob')).code, 0);
    for (const key of ['n1.key', 'bob.key']) t.true(existsSync(join(folder, '.fulcrum/certs', key)), key);
    t.is(readFileSync(file, 'utf8'), before);
  });
}

test('without --cluster, no command creates a second CA beside that of cluster.json', async (t) => {
  const admin = await adminFolder(t);
  const certs = (line: string): Promise<Finished> => cliIn(admin.folder)('certs', ...line.split(' '));
  for (const line of ['create --for a,b,c', 'renew']) t.like(await certs(line), { code: 0, err: '' });
  t.is(admin.cert('n2').checkHost('b'), 'b');
  writeFileSync(join(admin.folder, 'cluster.json'), '{');
  rmSync(join(admin.folder, 'cluster.secret'));
  t.is((await certs('create --for a,b,c')).code, 2);
  t.false(existsSync(join(admin.folder, '.fulcrum')));
});

test("certs node sets a moved node's hosts, and a stale cluster file does not remove them", async (t) => {
  const admin = await adminFolder(t);
  t.regex(
    (await admin.certs('node n3 --for moved,fd00::3')).err,
    /lists n3 at db3, where this certificate is not valid/,
  );
  t.is(admin.cert('n3').checkHost('db3'), undefined);
  t.is((await admin.certs('create')).code, 0);
  t.true(admin.isValid('n3'));
  t.like(JSON.parse((await admin.certs('node n3 --new-key --json')).out), {
    newKey: true,
    hosts: ['db3', 'moved', 'fd00::3'],
  });
  t.is(admin.cert('n3').checkIP('fd00::3'), 'fd00::3');
  t.deepEqual([admin.isValid('n3'), admin.isValid('n3', admin)], [false, true]);
});

test("certs node adds only the new node's files, and renew covers them", async (t) => {
  const admin = await adminFolder(t);
  t.regex((await admin.certs('node n4 --for db4 --days 1')).out, /wrote certs\/n4.pem and certs\/n4.key for db4/);
  t.like(admin.files(), original.files());
  await admin.certs('renew');
  t.true(admin.isValid('n4', admin));
  t.is(admin.cert('n4').subject, 'CN=n4');
  t.true(Date.parse(admin.cert('n4').validTo) > Date.parse(original.cert('n1').validTo));
});

test("renew continues after a bad file, and does not sign a CA's certificate", async (t) => {
  const admin = await adminFolder(t);
  writeFileSync(admin.path('n2.pem'), 'nonsense');
  cpSync(admin.path('ca.pem'), admin.path('former-ca.pem'));
  const { code, out, err } = await admin.certs('renew');
  t.not(admin.cert('n3').validTo, original.cert('n3').validTo);
  t.is(code, 3);
  t.regex(out, /renewed ada, n1, n3, root /);
  t.regex(err, /n2 was not renewed: .*n2.pem holds no certificate/);
});

test('a key file that does not match its certificate is kept and reported', async (t) => {
  const admin = await adminFolder(t);
  cpSync(admin.path('n2.key'), admin.path('n1.key'));
  t.regex((await admin.certs('create')).err, /n1.key is not the key of n1.pem/);
  t.true(admin.isValid('n1'));
  t.is(admin.files()['n1.key'], original.files()['n2.key']);
});

test('a new cluster next to a copy of the old certs folder keeps the CA and the client certificates', async (t) => {
  const admin = await adminFolder(t);
  rmSync(join(admin.folder, 'cluster.json'));
  t.regex((await cliIn(admin.folder)('init', 'other')).out, /client certificates stay valid.*\n.*certs create/);
  await admin.certs('create');
  t.like(admin.files(), { ...original.files(), 'n1.pem': admin.files()['n1.pem'] });
  t.true(admin.isValid('n1'));
  t.is(admin.cert('n1').checkHost('other'), 'other');
});

const REFUSALS: readonly [line: string, message: RegExp, prepare?: (admin: AdminFolder) => void][] = [
  ['node n4', /not in cluster.json.*--for HOST/],
  ['node ../n4 --for db4', /not a valid node ID/],
  ['node root --for db4 --new-key', /not a valid node ID/],
  ['node ca --for db4 --new-key', /belong to a CA/],
  ['node ada --for db4 --new-key', /belong to a client/],
  ['client n4 --new-key', /belong to a node/, (admin) => renameSync(admin.path('n3.pem'), admin.path('n4.pem'))],
  ['create', /belong to a client/, (admin) => cpSync(admin.path('ada.pem'), admin.path('n3.pem'))],
  ['create', /ca.pem does not exist/, (admin) => rmSync(admin.path('ca.pem'))],
  ['renew', /ca.key is not the key of ca.pem/, (admin) => cpSync(admin.path('n1.key'), admin.path('ca.key'))],
  ['client bob', /bob.key does not exist/, (admin) => symlinkSync('unmounted/bob.key', admin.path('bob.key'))],
];

for (const [line, message, prepare] of REFUSALS) {
  test(`certs ${line} changes nothing: ${message.source}`, async (t) => {
    const admin = await adminFolder(t);
    prepare?.(admin);
    const before = admin.files();
    const { code, err } = await admin.certs(line);
    t.deepEqual(admin.files(), before);
    t.regex(err, message);
    t.is(code, 2);
  });
}
