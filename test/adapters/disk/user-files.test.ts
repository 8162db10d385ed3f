/** Whatever is at a path, only its content changes, and only if the whole content could be written. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { writeUserFile } from '../../../src/adapters/disk/user-files.js';
import { fc } from '../../property-testing.js';

const IS_ROOT = process.getuid?.() === 0;
const testAsRoot = IS_ROOT ? test : test.skip;
const [USER, OTHER] = [60_001, 60_002];

function newFolder(t: ExecutionContext): string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'fulcrum-'));
  t.teardown(() => fs.rmSync(folder, { recursive: true }));
  return folder;
}

function stateOf(file: string) {
  if (!fs.existsSync(file)) return undefined;
  const { mode, uid, gid } = fs.lstatSync(file);
  return { text: fs.readFileSync(file, 'utf8'), mode: mode & 0o777, uid, gid };
}

test('a write through any chain of links changes only the content, and a failed one nothing', async (t) => {
  const oldModes = fc.option(fc.constantFrom(0o400, 0o600, 0o640, 0o644, 0o666, 0o755), { nil: undefined });
  const linkKinds = fc.array(fc.constantFrom('absolute', 'relative', 'through a linked folder'), { maxLength: 3 });
  const writes = fc.property(oldModes, linkKinds, fc.boolean(), async (mode, kinds, fails) => {
    const folder = newFolder(t);
    const volume = join(folder, 'volume');
    fs.mkdirSync(join(volume, 'inner'), { recursive: true });
    fs.symlinkSync('volume/inner', join(folder, 'shortcut'));
    const file = join(volume, '0');
    if (mode !== undefined) {
      fs.writeFileSync(file, 'the longer old content');
      fs.chmodSync(file, mode);
      if (IS_ROOT) fs.chownSync(file, USER, OTHER);
    }
    const prefixes = { absolute: `${volume}/`, relative: '', 'through a linked folder': '../shortcut/../' };
    for (const [index, kind] of kinds.entries())
      fs.symlinkSync(`${prefixes[kind]}${index}`, join(volume, `${index + 1}`));
    const [before, names] = [stateOf(file), fs.readdirSync(volume)];
    async function* content(): AsyncGenerator<string> {
      yield 'new ';
      t.deepEqual(stateOf(file), before);
      const drafts = fs.readdirSync(volume).filter((name) => !names.includes(name));
      t.like(
        drafts.map((name) => stateOf(join(volume, name))),
        [{ mode: 0o600 }],
      );
      if (fails) throw new Error('the source failed');
      yield 'content';
    }
    const writing = writeUserFile(join(volume, `${kinds.length}`), content());
    if (fails) {
      await t.throwsAsync(writing, { message: 'the source failed' });
      t.deepEqual([stateOf(file), fs.readdirSync(volume)], [before, names]);
      return;
    }
    await writing;
    t.like(stateOf(file), { mode: 0o600, ...before, text: 'new content' });
    t.deepEqual(fs.readdirSync(volume), before === undefined ? ['0', ...names] : names);
  });
  await fc.assert(writes, { numRuns: 40 });
});

test('a named pipe is written into, and a folder or a loop of links is refused', async (t) => {
  const folder = newFolder(t);
  const [pipe, loop] = [join(folder, 'pipe'), join(folder, 'loop')];
  execFileSync('mkfifo', [pipe]);
  fs.symlinkSync('loop', loop);
  t.is((await Promise.all([fs.promises.readFile(pipe, 'utf8'), writeUserFile(pipe, 'data')]))[0], 'data');
  t.true(fs.lstatSync(pipe).isFIFO());
  await t.throwsAsync(writeUserFile(folder, 'data'), { code: 'EISDIR' });
  await t.throwsAsync(writeUserFile(loop, 'data'), { code: 'ELOOP' });
});

/** A file's mode, owner and group. */
type Permissions = readonly [mode: number, uid: number, gid: number];

const UNPRIVILEGED_WRITES: readonly [title: string, folderMode: number, before: Permissions, after?: Permissions][] = [
  ['its file in a read-only folder', 0o755, [0o640, USER, USER]],
  ["another user's writable file", 0o777, [0o660, OTHER, USER]],
  ['its file in a foreign group', 0o777, [0o640, USER, OTHER]],
  ["another user's read-only file", 0o777, [0o640, OTHER, USER], [0o640, USER, USER]],
  ["another group's read-only file", 0o777, [0o640, OTHER, OTHER], [0o600, USER, USER]],
];

for (const [title, folderMode, before, [mode, uid, gid] = before] of UNPRIVILEGED_WRITES) {
  testAsRoot(`an ordinary user writes ${title} without exposing it`, (t) => {
    const folder = newFolder(t);
    fs.chmodSync(folder, folderMode);
    const texts = { shorter: 'new', longer: 'the longer new content' };
    for (const name of Object.keys(texts)) {
      fs.writeFileSync(join(folder, name), 'old content');
      fs.chownSync(join(folder, name), before[1], before[2]);
      fs.chmodSync(join(folder, name), before[0]);
    }
    const program = `
      import { writeUserFile } from '${new URL('../../../src/adapters/disk/user-files.js', import.meta.url).href}';
      process.setgroups([]);
      process.setgid(${USER});
      process.setuid(${USER});
      for (const [name, text] of Object.entries(${JSON.stringify(texts)})) await writeUserFile(name, text);`;
    const scratch = newFolder(t);
    fs.chmodSync(scratch, 0o777);
    const options = { cwd: folder, encoding: 'utf8', env: { TMPDIR: scratch } } as const;
    t.like(spawnSync(process.execPath, ['--input-type=module', '-e', program], options), { status: 0, stderr: '' });
    for (const [name, text] of Object.entries(texts))
      t.deepEqual(stateOf(join(folder, name)), { text, mode, uid, gid });
    t.deepEqual([fs.readdirSync(folder), fs.readdirSync(scratch)], [['longer', 'shorter'], []]);
  });
}
