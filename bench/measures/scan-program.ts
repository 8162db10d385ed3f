/**
 * Child process that scans a prefix and prints the result as JSON. It is a separate process, so that its memory use is
 * that of the scan alone. Arguments: the prefix, then the nodes' addresses.
 */
import { connect } from '../../src/index.js';

const SAMPLE_KEYS = 1_000;

const residentMiB = (): number => process.memoryUsage.rss() / 2 ** 20;

const [prefix, ...addresses] = process.argv.slice(2);
const client = await connect({ nodes: addresses, timeoutMs: 30_000 });
const beforeMiB = residentMiB();
let peakMiB = beforeMiB;
const beganMs = performance.now();
let keys = 0;
for await (const _ of client.scan({ prefix: prefix!, level: 'QUORUM' })) {
  if (keys % SAMPLE_KEYS === 0) peakMiB = Math.max(peakMiB, residentMiB());
  keys += 1;
}
const seconds = (performance.now() - beganMs) / 1_000;
await client.close();
process.stdout.write(JSON.stringify({ keys, seconds, client: { beforeMiB, peakMiB } }));
