/** A client process that adds to one counter whenever its parent asks, and reports its counts. */
import { connect } from '../../src/index.js';

export interface CounterTask {
  /** The call to use, which is also the counter's key. */
  readonly call: 'update' | 'increment';
  readonly seconds: number;
}

export interface CounterCounts {
  readonly succeeded: number;
  readonly failed: number;
}

const client = await connect({ nodes: process.argv.slice(2) });

async function run({ call, seconds }: CounterTask): Promise<void> {
  const counts = { succeeded: 0, failed: 0 };
  for (const endMs = performance.now() + seconds * 1_000; performance.now() < endMs;) {
    try {
      await (call === 'increment' ? client.increment(call) : client.update<number>(call, (count = 0) => count + 1));
      counts.succeeded += 1;
    } catch {
      counts.failed += 1;
    }
  }
  process.send!(counts);
}

process.on('message', (task: CounterTask) => void run(task));
process.once('disconnect', () => void client.close());
process.send!('ready');
