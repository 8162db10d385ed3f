/** Application code for the installation tests. Each program is valid JavaScript and TypeScript, and defines `main`. */

export interface Program {
  /** The imported names, by module. */
  readonly imports: Readonly<Record<string, string>>;
  readonly main: string;
  /** The value that the program's `main` function is expected to return. */
  readonly expected: object;
}

/** Uses the SDK of a package against a running three-node cluster, including the modules that load on demand. */
export function sdkProgram(packageName: string, clusterFolder: string): Program {
  return {
    imports: {
      [packageName]: 'connect, connectAdmin, FulcrumError, systemClock',
      [`${packageName}/resilience`]: 'Throttle',
    },
    main: `async function main() {
      const cluster = ${JSON.stringify(clusterFolder)};
      const db = await connect({ cluster });
      const admin = await connectAdmin({ cluster });
      try {
        await db.put('sdk/date', new Date(5));
        const { value } = await db.get('sdk/date');
        const change = await db.watch({ prefix: 'sdk/', snapshot: true }).next();
        const throttle = new Throttle({ ratePerSecond: 0.001, burst: 1 }, systemClock);
        await throttle.take();
        const calls = await Promise.allSettled([db.put('', 1), throttle.take()]);
        return {
          date: value instanceof Date && value.getTime(),
          watched: change.value?.key,
          nodes: (await admin.status()).length,
          isFulcrumError: calls.map((call) => call.status === 'rejected' && call.reason instanceof FulcrumError),
        };
      } finally {
        admin.close();
        await db.close();
      }
    }`,
    expected: { date: 5, watched: 'sdk/date', nodes: 3, isFulcrumError: [true, true] },
  };
}

/**
 * A program that starts a plain cluster and a fault injection cluster, and passes clients and errors between the
 * package's entry points.
 */
export const HARNESS_PROGRAM: Program = {
  imports: {
    'fulcrum-kv': 'connect, FulcrumError',
    'fulcrum-kv/cluster': 'startCluster',
    'fulcrum-kv/chaos': 'check, recordHistory, startChaosCluster',
  },
  main: `async function main() {
    const plain = await startCluster({ nodes: 1, replicas: 1 });
    const db = recordHistory(await connect({ nodes: plain.addresses }));
    try {
      await db.put('count', 1);
      await db.update('count', (count) => Number(count) + 1);
      const { value } = await db.get('count');
      return { value, verdict: check(db.history).verdict, isFulcrumError: await writeDuringPartition() };
    } finally {
      await db.close();
      await plain.stop();
    }
  }
  async function writeDuringPartition() {
    const chaos = await startChaosCluster({ nodes: 2, toxiproxy: 'embedded' });
    try {
      const db = await chaos.connect();
      await db.put('key', 1);
      await chaos.partition('n1 | n2');
      return await db.put('key', 2, { level: 'ALL', timeoutMs: 300 }).catch((error) => error instanceof FulcrumError);
    } finally {
      await chaos.stop();
    }
  }`,
  expected: { value: 2, verdict: 'valid', isFulcrumError: true },
};

/** Returns a script that prints the result as JSON. */
export function asScript({ imports, main }: Program): string {
  const lines = Object.entries(imports).map(([from, names]) => `import { ${names} } from '${from}';`);
  return [...lines, main, 'main().then((result) => console.log(JSON.stringify(result)));'].join('\n');
}

export function asJestTest({ imports, main, expected }: Program): string {
  const lines = Object.entries(imports).map(([from, names]) => `const { ${names} } = require('${from}');`);
  const test = `test('main', async () => expect(await main()).toEqual(${JSON.stringify(expected)}), 240_000);`;
  return [...lines, main, test].join('\n');
}
