/** Shows one partition under a PC policy and under a PA policy. */
import { startChaosCluster } from '../../../chaos/chaos-cluster.js';
import { fact, quoted, resultOrError, warning } from '../../console/tour/measurements.js';
import type { TourFact } from '../../console/tour/step-types.js';
import { FulcrumError } from '../../core/errors.js';
import type { Client } from '../../index.js';
import { until, type Pattern } from './pattern.js';

const KEY = 'drink';

/** A client of each side of the partition, which cannot fail over to the other side. */
type Sides = Readonly<Record<'n1' | 'n2', Client>>;

export const cap: Pattern = {
  name: 'cap',
  title: 'CAP',
  lead: 'In a network partition (P), a store can stay consistent (C) or available (A), but not both. Here, n1 is cut off from n2 and n3, and a client on each side writes and reads the same key.',
  manual: 'docs/policies.md#policies',
  async *run() {
    await using cluster = await startChaosCluster({ nodes: 3, policy: 'PC/EC' });
    const connectTo = (index: number): Promise<Client> =>
      cluster.connect({ nodes: [cluster.addresses[index]!], discover: false });
    const sides = { n1: await connectTo(0), n2: await connectTo(1) };
    await cluster.partition('n1 | n2 n3');
    await until('n1 detects the partition', async () => (await read(sides.n1)) === 'UNAVAILABLE');
    yield { title: 'Choosing consistency (policy PC/EC)', facts: await writeOnBothSides(sides, 'milk', 'water') };

    await cluster.changePolicy('PA/EC');
    yield { title: 'Choosing availability (policy PA/EC)', facts: await writeOnBothSides(sides, 'coffee', 'tea') };

    await cluster.heal();
    let lost = 0;
    let value = '';
    await until('the nodes agree, and the losing write is in the ledger', async () => {
      lost = (await cluster.conflicts()).conflicts.length;
      value = await read(sides.n1);
      return lost > 0 && value === (await read(sides.n2));
    });
    const text = `Both sides read ${value}. Acknowledged writes that were lost: ${lost}. "fulcrum conflicts" lists them.`;
    yield { title: 'After the network heals', facts: [warning(text, { value, lost })] };
  },
};

async function writeOnBothSides(sides: Sides, atN1: string, atN2: string): Promise<TourFact[]> {
  const writes = [await write(sides, 'n1', atN1), await write(sides, 'n2', atN2)];
  const [n1, n2] = await Promise.all([sides.n1, sides.n2].map((client) => resultOrError(client.get(KEY))));
  const values = [n1!, n2!].flatMap((result) => (result instanceof FulcrumError ? [] : [result.value]));
  const disagree = new Set(values).size > 1;
  const shown = Object.entries({ n1: n1!, n2: n2! }).map(([node, result]) =>
    result instanceof FulcrumError ? `${node} refuses a read` : `${node} reads ${quoted(result.value)}`,
  );
  const verdict = disagree ? 'The two sides disagree.' : 'No client sees a conflicting value.';
  return [...writes, fact(`${shown.join(', and ')}. ${verdict}`, { answers: values.length, disagree }, disagree)];
}

async function write(sides: Sides, node: keyof Sides, value: string): Promise<TourFact> {
  const result = await resultOrError(sides[node].put(KEY, value));
  return result instanceof FulcrumError
    ? warning(`${node} fails to write ${quoted(value)}: ${result.code}.`, { accepted: false, code: result.code })
    : fact(`${node} writes ${quoted(value)}.`, { accepted: true });
}

/** Returns the quoted value, or the error's code. */
async function read(client: Client): Promise<string> {
  const result = await resultOrError(client.get(KEY));
  return result instanceof FulcrumError ? result.code : quoted(result.value);
}
