/** A node's storage with counters: the real LevelDB store, and log segments in memory. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { Level } from 'level';
import { openLevelStore } from '../../src/adapters/disk/level-store.js';
import type { Done, Store } from '../../src/ports/store.js';
import type { Segment, WalDisk } from '../../src/ports/wal-disk.js';
import type { Counts } from './counts.js';
import type { EventLoop } from './event-loop.js';

type Bytes = string | Uint8Array;

/** Reports each call of a method after it has returned. Returns a function that restores the method. */
function spy(target: object, name: string, report: (args: never, result: never) => void): () => void {
  const methods = target as Record<string, (...args: unknown[]) => unknown>;
  const original = methods[name];
  if (original === undefined) throw new Error(`the LevelDB binding has no method ${name} to count`);
  methods[name] = function (...args) {
    const result = original.apply(this, args);
    report(args as never, result as never);
    return result;
  };
  return () => void (methods[name] = original);
}

/** Counts the calls of the LevelDB binding in this whole process, until the returned function is called. */
export function countLevelCalls(counts: Counts): () => void {
  const read = (entries: number): void => void (counts.levelReads += entries);
  const sync = (options: { sync?: boolean }): void => void (counts.syncs += Number(options.sync === true));
  const write = (key: Bytes, value: Bytes = ''): void => {
    counts.levelWrites += 1;
    counts.levelBytes += Buffer.byteLength(key) + Buffer.byteLength(value);
  };
  const spyOnWrites = (target: object): (() => void)[] => [
    spy(target, '_put', ([key, value]: [Bytes, Bytes]) => write(key, value)),
    spy(target, '_del', ([key]: [Bytes]) => write(key)),
  ];
  const level = Level.prototype;
  const restores = [
    ...spyOnWrites(level),
    spy(level, '_get', () => read(1)),
    spy(level, '_getSync', () => read(1)),
    spy(level, '_getMany', ([keys]: [Bytes[]]) => read(keys.length)),
    spy(level, '_iterator', (_, iterator: object) => {
      spy(iterator, '_nextv', (_size, page: Promise<unknown[]>) => void page.then(({ length }) => read(length)));
    }),
    spy(level, '_chainedBatch', (_, batch: object) => {
      spyOnWrites(batch);
      spy(batch, '_write', ([options]: [object]) => sync(options));
    }),
  ];
  return () => restores.forEach((restore) => restore());
}

/** Opens the real store in the newest format, and runs each of its operations as one simulated event. */
export async function openCountedStore(folder: string, loop: EventLoop, counts: Counts): Promise<Store> {
  const onDisk = <T>(operation: () => Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => loop.onDisk(() => operation().then(resolve, reject)));
  const run = <T>(done: Done<T>, start: (ended: Done<T>) => void): void =>
    loop.onDisk(async () => done(...(await new Promise<Parameters<Done<T>>>((end) => start((...all) => end(all))))));
  const store = await onDisk(() => openLevelStore({ folder }));
  return {
    read: (keys, done) => run(done, (ended) => store.read(keys, ended)),
    readHeaders: (keys, done) => run(done, (ended) => store.readHeaders(keys, ended)),
    headers: (range, query, done) => run(done, (ended) => store.headers(range, query, ended)),
    scan: (after, limit, done) => run(done, (ended) => store.scan(after, limit, ended)),
    metadata: (space, prefix, after, limit, done) =>
      run(done, (ended) => store.metadata(space, prefix, after, limit, ended)),
    expiring: (after, until, limit, done) => run(done, (ended) => store.expiring(after, until, limit, ended)),
    forgetExpiries: (expiries, done) =>
      run<null>(done, (ended) => store.forgetExpiries(expiries, (error) => ended(error, null))),
    write: (batch, done) =>
      run<null>(done, (ended) => {
        const before = valueFileBytes(folder);
        store.write(batch, (error) => {
          const appended = valueFileBytes(folder) - before;
          counts.valueFileBytes += appended;
          if (appended > 0) counts.syncs += 1;
          ended(error, null);
        });
      }),
    close: () => onDisk(() => store.close()),
  };
}

function valueFileBytes(folder: string): number {
  const files = readdirSync(folder).filter((name) => name.endsWith('.val'));
  return files.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
}

/** Recovery expects a segment to extend beyond its last entry. */
const PADDING_BYTES = 4096;

/** Opens a log on `segments`, to which it adds its new ones. */
export function countedLog(segments: Segment[], loop: EventLoop, counts: Counts): WalDisk {
  const add = (): Segment => {
    const writes: { at: number; bytes: Uint8Array }[] = [];
    segments.push({
      read: () => {
        const file = new Uint8Array(Math.max(0, ...writes.map(({ at, bytes }) => at + bytes.length)) + PADDING_BYTES);
        for (const { at, bytes } of writes) file.set(bytes, at);
        return file;
      },
      write: (at, bytes, done) => {
        writes.push({ at, bytes: new Uint8Array(bytes) });
        counts.logEntries += 1;
        counts.logBytes += bytes.length;
        counts.syncs += 1;
        loop.onDisk(() => done(null));
      },
    });
    return segments.at(-1)!;
  };
  return { segments: [...segments], add, checksum: (bytes) => crc32(bytes), close: () => undefined };
}
