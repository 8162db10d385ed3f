/** Starts Fulcrum or etcd for the overload benchmark. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { SpikeCounts } from '../../chaos/measure/spike.js';
import { startCluster } from '../../cluster/index.js';
import { sdkCalls } from '../compare/checkout.js';
import { EtcdGo, type GoGenerator } from '../compare/etcd-go.js';
import { StoreLoad } from '../compare/store-load.js';
import { OVERLOAD_WORKLOADS } from '../load/overload-workloads.js';
import type { Measurement } from '../measure.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import type { DataSet, Generator, OverloadedStore } from './generator.js';

const PROGRAM = fileURLToPath(new URL('./generator-program.js', import.meta.url));

export async function startFulcrum({ keys, seed }: DataSet): Promise<OverloadedStore> {
  const cluster = await startCluster({ nodes: 3, policy: 'PC/EC' });
  const children: ChildProcess[] = [];
  return {
    isSingleThreaded: true,
    preload: async () => {
      const client = await cluster.connect();
      await new StoreLoad(
        sdkCalls(() => client),
        keys,
        seed,
      ).preload();
      await client.close();
    },
    startGenerator: () => {
      const settings = JSON.stringify({ nodes: cluster.addresses, keys, seed });
      children.push(fork(PROGRAM, [settings], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] }));
      return sdkGenerator(children.at(-1)!);
    },
    [Symbol.asyncDispose]: () => {
      for (const child of children) child.kill();
      return cluster.stop();
    },
  };
}

function sdkGenerator(child: ChildProcess): Generator {
  const failure = [{ failed: 'a load generator exited unexpectedly' }];
  const exited = once(child, 'exit').then(
    () => failure,
    () => failure,
  );
  const ask = async <Result>(method: keyof Generator, ...args: unknown[]): Promise<Result> => {
    child.send({ method, args });
    const [reply] = (await Promise.race([once(child, 'message'), exited])) as [{ result: Result; failed?: string }];
    if (reply.failed !== undefined) throw new Error(reply.failed);
    return reply.result;
  };
  return {
    connect: (connection) => ask('connect', connection),
    closedLoop: (concurrency, measureMs) => ask('closedLoop', concurrency, measureMs),
    spike: (plan) => ask('spike', plan),
  };
}

export async function startEtcd({ keys, seed }: DataSet): Promise<OverloadedStore> {
  const etcd = await EtcdGo.start();
  return {
    isSingleThreaded: false,
    preload: () => etcd.preload(keys, seed),
    startGenerator: () => goGenerator(etcd.startGenerator(), keys),
    [Symbol.asyncDispose]: () => etcd[Symbol.asyncDispose](),
  };
}

function goGenerator(process: GoGenerator, keys: number): Generator {
  const light = { call: 'light', valueBytes: DEFAULT_VALUE_BYTES } as const;
  let load: Parameters<GoGenerator['ask']>[0] = light;
  return {
    connect: ({ workload, clients }) => {
      load = workload === 'light' ? light : OVERLOAD_WORKLOADS[workload];
      return process.ask({ ...load, clients, data: { keys } });
    },
    closedLoop: async (concurrency, measureMs) => {
      const { operations, seconds } = await process.ask<Measurement>({ ...load, concurrency, measureMs });
      return { opsPerSecond: operations / seconds };
    },
    spike: (spike) => process.ask<SpikeCounts>({ ...load, spike }),
  };
}
