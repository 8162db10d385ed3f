/** Throws on import if this runtime cannot run nodes, which a local cluster starts with the same executable. */
import zlib from 'node:zlib';
import '../src/core/runtime-features.js';

if (!Object.hasOwn(zlib, 'crc32c'))
  throw new Error("Fulcrum's nodes need crc32c of node:zlib, which this runtime lacks. Use the latest Node.js.");
