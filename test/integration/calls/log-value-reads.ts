/** Preloaded into a node. Appends the size of each read of a value file to `value-reads` in the node's folder. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';

/** The collector samples the files in the background. It reads only the head and the key of an entry. */
const SAMPLE_BYTES_MAX = 32;

const valueFiles = new Map<fs.promises.FileHandle, string>();
const { open } = fs.promises;

fs.promises.open = async (path, ...rest) => {
  const handle = await open(path, ...rest);
  if (typeof path === 'string' && path.endsWith('.val')) valueFiles.set(handle, path);
  return handle;
};

function logged<Read extends typeof fs.read | typeof fs.readSync>(read: Read): Read {
  return new Proxy(read, {
    apply(target, self, args: [fd: number, buffer: Uint8Array]): unknown {
      for (const [{ fd }, path] of valueFiles)
        if (fd === args[0] && args[1].length > SAMPLE_BYTES_MAX)
          fs.appendFileSync(join(path, '../../value-reads'), `${args[1].length}\n`);
      return Reflect.apply(target, self, args);
    },
  });
}

Object.assign(fs, { read: logged(fs.read), readSync: logged(fs.readSync) });
syncBuiltinESMExports();
