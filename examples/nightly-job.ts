/**
 * Two workers compete for one job with a lock. The first is partitioned mid-job and does not notice that it lost the
 * lock. An external service rejects its late write by checking the fencing token.
 *
 *   npm run example nightly-job
 */
import { connect } from 'fulcrum-kv';
import { startChaosCluster } from 'fulcrum-kv/chaos';

/** The service that the job writes to. */
class Ledger {
  readonly lines: string[] = [];
  #highest = 0;

  append(token: number, line: string): void {
    if (token < this.#highest) throw new Error(`token ${token} is refused: ${this.#highest} has been here`);
    this.#highest = token;
    this.lines.push(line);
  }
}

await using cluster = await startChaosCluster({ nodes: 3 });
const ledger = new Ledger();
// The first worker connects to one node only.
await using near = await connect({ nodes: [cluster.addresses[0]!], discover: false });
await using far = await connect({ nodes: cluster.addresses.slice(1), discover: false });

const first = await near.lock('jobs/nightly', { ttlMs: 2_000 });
ledger.append(first.token, 'first worker: began');
console.log(`the first worker has the lock, with token ${first.token}, and begins`);
first.signal.addEventListener('abort', () =>
  console.log(`its lease signal is aborted: ${(first.signal.reason as Error).message}`),
);

await cluster.partition('n1 | n2 n3');
console.log('its node is cut off from the others');

await using second = await far.lock('jobs/nightly');
ledger.append(second.token, 'second worker: restarted');
console.log(`the second worker has the lock now, with token ${second.token}, and restarts the job`);

try {
  ledger.append(first.token, 'first worker: done');
} catch (error) {
  console.log(`the first worker, which knows nothing of that, goes on: ${(error as Error).message}`);
}
ledger.append(second.token, 'second worker: done');
console.log(`in the ledger: ${ledger.lines.join(', ')}`);
