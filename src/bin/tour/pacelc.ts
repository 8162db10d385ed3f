/** Shows the choice between latency and consistency in a healthy cluster that spans three zones. */
import { startChaosCluster } from '../../../chaos/chaos-cluster.js';
import { fact, timeText } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import type { Client, Level } from '../../index.js';
import { medianMs, timed, TIMEOUT_MS, type Pattern } from './pattern.js';

const ROUND_TRIP_MS = 200;
const ROUNDS = 8;

export const pacelc: Pattern = {
  name: 'pacelc',
  title: 'PACELC',
  lead: `PACELC extends CAP: even without a partition (Else), a store chooses between latency (L) and consistency (C). Here, three zones are a round trip of ${ROUND_TRIP_MS} ms apart. A client in eu writes a key, and then a client in us reads it, ${ROUNDS} times.`,
  manual: 'docs/policies.md#levels',
  async *run() {
    await using cluster = await startChaosCluster({
      zones: ['eu', 'us', 'ap'],
      zoneLatency: `${ROUND_TRIP_MS}ms`,
      policy: 'PC/EC',
    });
    const connectIn = (zone: string): Promise<Client> => {
      const nodes = cluster.nodes.filter((node) => node.zone === zone).map(({ address }) => address);
      return cluster.connect({ nodes, zone, discover: false, timeoutMs: TIMEOUT_MS });
    };
    const [writer, reader] = await Promise.all([connectIn('eu'), connectIn('us')]);
    yield {
      title: 'Choosing consistency (policy PC/EC, level QUORUM): calls wait for a second zone',
      facts: await writeThenRead(writer, reader, 'QUORUM'),
    };
    await cluster.changePolicy('PC/EL');
    yield {
      title: 'Choosing latency (policy PC/EL, level ONE): the nearest node answers alone',
      facts: await writeThenRead(writer, reader, 'ONE'),
    };
  },
};

async function writeThenRead(writer: Client, reader: Client, level: Level): Promise<TourFact[]> {
  const [writes, reads] = [[], []] as [{ ms: number }[], { ms: number }[]];
  let stale = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    writes.push(await timed(() => writer.put(level, round, { level })));
    const read = await timed(() => reader.get(level, { level }));
    reads.push(read);
    if (read.result.value !== round) stale += 1;
  }
  const [writeMs, readMs] = [medianMs(writes), medianMs(reads)];
  return [
    fact(
      `A write takes ${timeText(writeMs)}, and a read ${timeText(readMs)} (medians).`,
      { writeMs, readMs },
      readMs >= ROUND_TRIP_MS,
    ),
    fact(`${stale} of ${ROUNDS} reads miss the write that had just finished.`, { stale }, stale > 0),
  ];
}
