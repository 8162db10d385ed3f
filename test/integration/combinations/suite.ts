/** Runs the SDK conformance suite, a mixed workload and the bulk commands under one adverse condition. */
import test from 'ava';
import { connect, type Client, type ConnectOptions } from '../../../src/index.js';
import { closeCase } from '../connections/close-case.js';
import { nativeCases, watchCases } from '../connections/native-cases.js';
import type { Connect } from '../engines/cases.js';
import { collectionCalls } from '../engines/collections.js';
import { keyCalls } from '../engines/keys.js';
import { rangeCalls } from '../engines/ranges.js';
import { checkBulkCommands } from './bulk-commands.js';
import { mixedCases } from './mixed-cases.js';
import { transactionCases } from '../calls/transaction-cases.js';

type Target = ConnectOptions & { readonly nodes: readonly string[] };

interface Condition {
  /** Starts a cluster and returns the client options. `onEnd` registers cleanup. */
  readonly setUp: (onEnd: (cleanUp: () => unknown) => void) => Promise<Target>;
  /** A call that every client repeats for as long as its test runs. It must never fail. */
  readonly load: (client: Client) => Promise<unknown>;
  /** How many such calls each client keeps in flight. */
  readonly callers: number;
  /** False for a condition that exists only in the SDK. */
  readonly hasCommands?: boolean;
  /** True for a condition that is also a way of connecting, so that closing the client differs too. */
  readonly checksClose?: boolean;
}

export function testCondition({ setUp, load, callers, hasCommands = true, checksClose = false }: Condition): void {
  const cleanUps: (() => unknown)[] = [];
  let target: Target;
  test.before(async () => {
    target = await setUp((cleanUp) => cleanUps.unshift(cleanUp));
  });
  test.after.always(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });

  const problems: string[] = [];
  const open: Connect = async (t, options) => {
    const client = await connect({ timeoutMs: 30_000, ...target, ...options });
    const end = new AbortController();
    const loops = Array.from({ length: callers }, async () => {
      try {
        while (!end.signal.aborted) await load(client);
      } catch (error) {
        // Some cases close their client.
        if (!String(error).endsWith('this client is closed')) problems.push(`${t.title}: ${String(error)}`);
      }
    });
    t.teardown(async () => {
      end.abort();
      await Promise.all(loops);
      await client.close();
    });
    return client;
  };

  // The commands run first, while the cluster holds only their keys.
  if (hasCommands) test.serial('the bulk commands transfer every key', (t) => checkBulkCommands(t, target.nodes));
  const cases = {
    ...keyCalls,
    ...rangeCalls,
    ...collectionCalls,
    ...nativeCases,
    ...watchCases,
    ...mixedCases,
    ...transactionCases,
    ...(checksClose ? closeCase(() => target) : {}),
  };
  for (const [title, run] of Object.entries(cases)) test.serial(title, (t) => run(t, open));
  test.serial('no call of the background load failed', (t) => void t.deepEqual(problems, []));
}
