/** The six steps of the guided tour, shared by the console and `fulcrum tour`. Each reports measured results. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FulcrumError } from '../../core/errors.js';
import { LEVELS } from '../../core/level.js';
import type { Receipt } from '../../core/receipt.js';
import { KEY_TTL_MS } from '../load-generator.js';
import {
  resultOrError,
  measureLatencies,
  fact,
  keyHeldBy,
  timeText,
  quoted,
  measureCall,
  pollUntil,
  untilConverged,
  warning,
} from './measurements.js';
import type { TourFact, TourState, TourCluster, TourStep } from './step-types.js';

/** Delay between the conflicting writes on the two sides of the partition. */
const CONFLICTING_WRITE_GAP_MS = 600;

/** Picks the node to isolate and a node on the majority side. */
function sidesOf({ nodes }: TourCluster): { readonly alone: string; readonly other: string; readonly others: string } {
  const [alone, other, ...rest] = nodes as [string, string, ...string[]];
  return { alone, other, others: [other, ...rest].join(', ') };
}

function write(stage: TourCluster, node: string, key: string, value: string) {
  return measureCall(stage, () =>
    resultOrError(stage.caller(node).put(key, value, { level: 'QUORUM', ttlMs: KEY_TTL_MS })),
  );
}

const healthyClusterStep: TourStep = {
  title: 'A healthy cluster',
  lead: 'Every key is replicated on several nodes, and any node accepts requests. Under PC/EC, a QUORUM request waits for a majority of the replicas. Its receipt states the guarantee that it received.',
  async perform(stage, state) {
    await stage.heal();
    if ((await stage.operator.policy()).policy !== 'PC/EC') await stage.changePolicy('PC/EC');
    const key = await keyHeldBy(stage, sidesOf(stage).alone, state);
    await untilConverged(stage, key);
    const { putMs, getMs, guarantees } = await measureLatencies(stage, 'QUORUM');
    const { value: read } = await measureCall(stage, () =>
      stage.caller(stage.nodes.at(-1)!).get(key, { level: 'QUORUM' }),
    );
    return [
      fact(`At QUORUM a write takes ${timeText(putMs)} and a read ${timeText(getMs)} (medians over all nodes).`, {
        putMs,
        getMs,
      }),
      fact(`Guarantee in the receipts: ${guarantees.join(', ')}.`, { guarantees: guarantees.join(',') }),
      fact(`${stage.nodes.at(-1)!} returns ${quoted(read.value)}: ${describeReceipt(read.receipt)}.`),
    ];
  },
};

const compareLevelsStep: TourStep = {
  title: 'Compare consistency levels',
  lead: 'Each request can trade consistency for latency. ONE waits for a single durable copy, and ALL waits for the slowest replica. The receipt reports only the guarantee that was achieved.',
  async perform(stage) {
    const facts: TourFact[] = [];
    for (const level of LEVELS) {
      const { putMs, getMs, guarantees } = await measureLatencies(stage, level);
      const text = `${level.padEnd(6)}  write ${timeText(putMs)}, read ${timeText(getMs)}: ${guarantees.join(', ')}.`;
      facts.push(fact(text, { level, putMs, getMs, guarantees: guarantees.join(',') }));
    }
    return facts;
  },
};

const pcPartitionStep: TourStep = {
  title: 'Cut the network under PC',
  lead: 'One node is isolated. PC puts consistency first: the minority side rejects requests immediately, applies nothing and names the unreachable nodes. The majority side keeps working.',
  async perform(stage, state) {
    const { alone, other, others } = sidesOf(stage);
    const key = await keyHeldBy(stage, alone, state);
    await stage.isolate([alone]);
    await pollUntil(stage, `${alone} detects the partition`, async () => {
      const read = await resultOrError(stage.caller(alone).get(key, { level: 'QUORUM' }));
      return read instanceof FulcrumError && read.code === 'UNAVAILABLE';
    });
    const refused = await write(stage, alone, key, `from ${alone}, alone`);
    const served = await write(stage, other, key, `from ${others}, the majority`);
    const stale = await resultOrError(stage.caller(alone).get(key, { level: 'ONE', allowStale: true }));
    return [
      fact(`The network is partitioned: ${alone} | ${others}.`),
      outcomeOf(`A write at ${alone}`, refused.value, refused.ms),
      outcomeOf(`A write at ${other}`, served.value, served.ms),
      ...(stale instanceof FulcrumError
        ? [outcomeOf(`A read at ${alone} with allowStale`, stale, 0)]
        : [
            warning(
              `A read at ${alone} with allowStale returns ${quoted(stale.value)}; guarantee: ${stale.receipt.guarantee}.`,
              { value: String(stale.value), guarantee: stale.receipt.guarantee },
            ),
          ]),
    ];
  },
};

const paPartitionStep: TourStep = {
  title: 'The same cut under PA',
  lead: 'PA/EC puts availability first, so both sides accept requests. The side that cannot meet the level marks its receipts as degraded and eventual. In this step, both sides write the same key.',
  async perform(stage, state) {
    const { alone, other, others } = sidesOf(stage);
    const key = await keyHeldBy(stage, alone, state);
    await stage.heal();
    await untilConverged(stage, key);
    await stage.changePolicy('PA/EC');
    await stage.isolate([alone]);
    await pollUntil(stage, `${alone} serves degraded reads`, async () => {
      const read = await resultOrError(stage.caller(alone).get(key, { level: 'QUORUM' }));
      return !(read instanceof FulcrumError) && read.receipt.degraded;
    });
    const sides = { alone: `written at ${alone}`, others: `written at ${other}` };
    const first = await write(stage, alone, key, sides.alone);
    // Wait longer than the maximum clock skew, so that the second write has the higher timestamp.
    await sleep(CONFLICTING_WRITE_GAP_MS);
    const second = await write(stage, other, key, sides.others);
    state.sides = sides;
    const [here, there] = await Promise.all(
      [alone, other].map((node) => resultOrError(stage.caller(node).get(key, { level: 'QUORUM' }))),
    );
    return [
      fact(`The network is partitioned: ${alone} | ${others}. The policy is PA/EC.`),
      outcomeOf(`A write at ${alone}`, first.value, first.ms),
      outcomeOf(`A write at ${other}`, second.value, second.ms),
      warning(`For the same key, ${alone} returns ${valueOf(here)} and ${other} returns ${valueOf(there)}.`, {
        alone: valueOf(here),
        other: valueOf(there),
      }),
    ];
  },
};

const healNetworkStep: TourStep = {
  title: 'Heal the network',
  lead: 'The links are restored. The replicas compare their data automatically and converge on the newest write of each key.',
  async perform(stage, state) {
    const key = await keyHeldBy(stage, sidesOf(stage).alone, state);
    const { ms, value: reads } = await measureCall(stage, async () => {
      await stage.heal();
      return untilConverged(stage, key);
    });
    const value = quoted(reads[0]?.value);
    return [fact(`After ${timeText(ms)} every node returns ${value}.`, { ms, value })];
  },
};

const conflictLedgerStep: TourStep = {
  title: 'Read the ledger',
  lead: 'Only one of the two acknowledged writes can survive. The conflict ledger records the losing write and the winner. The cluster then returns to PC/EC, which every node must confirm.',
  async perform(stage, state) {
    const facts = await listedConflicts(stage, state);
    const { ms } = await measureCall(stage, () => stage.changePolicy('PC/EC'));
    const { alone } = sidesOf(stage);
    const key = await keyHeldBy(stage, alone, state);
    await stage.caller(alone).put(key, 'final value', { level: 'QUORUM', ttlMs: KEY_TTL_MS });
    const { receipt } = await stage.caller(stage.nodes.at(-1)!).get(key, { level: 'QUORUM' });
    return [
      ...facts,
      fact(`Back to PC/EC in ${timeText(ms)}. A new write, read at QUORUM elsewhere: ${receipt.guarantee}.`, {
        ms,
        guarantee: receipt.guarantee,
      }),
    ];
  },
};

export const TOUR_STEPS: readonly TourStep[] = [
  healthyClusterStep,
  compareLevelsStep,
  pcPartitionStep,
  paPartitionStep,
  healNetworkStep,
  conflictLedgerStep,
];

const LEDGER_LIMIT = 1_000;

async function listedConflicts(stage: TourCluster, { key, sides }: TourState): Promise<TourFact[]> {
  if (sides === undefined) return [fact('There are no conflicting writes to list yet. Run the steps in order.')];
  const find = async () => (await stage.operator.conflicts(LEDGER_LIMIT)).conflicts.find((one) => one.key === key);
  let found = await find();
  await pollUntil(stage, 'the losing write is in the ledger', async () => (found = await find()) !== undefined);
  const { lost, kept, certainty } = found!;
  return [warning(`${key!}: ${lost} lost to ${kept} (${certainty}).`, { key: key!, lost, kept, certainty })];
}

function outcomeOf(what: string, outcome: { readonly receipt: Receipt } | FulcrumError, ms: number): TourFact {
  if (outcome instanceof FulcrumError) {
    const { code, definite, missing = [] } = outcome;
    const meaning = definite ? 'definitely not applied' : 'outcome unknown';
    const who = missing.length > 0 ? `; missing: ${missing.join(', ')}` : '';
    return warning(`${what} is refused after ${timeText(ms)}: ${code}, ${meaning}${who}.`, { code, definite, ms });
  }
  const { guarantee, degraded, mayDiverge = false } = outcome.receipt;
  const text = `${what} succeeds after ${timeText(ms)}: ${describeReceipt(outcome.receipt)}.`;
  return fact(text, { guarantee, degraded, mayDiverge, ms }, degraded || mayDiverge);
}

function describeReceipt({ guarantee, acks, required, degraded, mayDiverge, replicas }: Receipt): string {
  const weak = degraded ? ', degraded' : mayDiverge === true ? ' but may diverge' : '';
  return `${guarantee}${weak}, ${acks} of ${required} required replicas (${replicas.join(', ')})`;
}

function valueOf(read: { readonly value: unknown } | FulcrumError | undefined): string {
  return read instanceof FulcrumError ? read.code : quoted(read?.value);
}
