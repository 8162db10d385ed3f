/** Formats replies and records as they appear after `=>` in a scenario. */
import { sameBallot } from '../../../src/core/register/ballot.js';
import type {
  ListReply,
  MutateRequest,
  Reply,
  Request,
  SnapshotReply,
  ValueReply,
} from '../../../src/core/requests/request.js';
import type { State } from '../../../src/core/register/state.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import type { Transaction } from '../../../src/core/register/transaction.js';

export function describeOutcome(reply: Reply, request?: Request): string {
  switch (reply.kind) {
    case 'value':
      return describeValue(reply);
    case 'mutated': {
      const { guarantee, replayed, superseded, level, acks } = reply.receipt;
      const flags = { replicated: level === 'ONE' && guarantee === 'eventual' && acks > 1, replayed, superseded };
      const named = Object.entries(flags).flatMap(([name, isSet]) => (isSet ? [name] : []));
      return [reply.counter ?? reply.sums?.join(' ') ?? 'ok', guarantee, ...named].join(' ');
    }
    case 'error': {
      const refusal = reply.failedItem === undefined || reply.counter === undefined ? '' : ` ${reply.counter}`;
      return `${reply.error.code}${refusal}${reply.error.definite ? '' : ' (unknown)'}`;
    }
    case 'keys':
      return reply.keys.join(' ');
    case 'snapshot':
      return describeSnapshot(reply, (request as MutateRequest).operation.mutation as Transaction);
    case 'page':
      return reply.items.map((item) => describeOutcome(item)).join(', ') || 'nothing';
  }
}

function describeValue({ value, receipt, behind }: ValueReply): string {
  return `${text(value)} ${receipt.guarantee}${behind ? ' behind' : ''}`;
}

function describeSnapshot({ values, receipt }: SnapshotReply, { items }: Transaction): string {
  return `${items.map(({ key }) => text(values.get(key)?.value ?? null)).join(' ')} ${receipt.guarantee}`;
}

export function describeListing({ keys, deleted }: ListReply, key: string): string {
  if (deleted.some((one) => one.key === key)) return 'deleted';
  return keys.includes(key) ? 'live' : 'nothing';
}

/** Describes each node's durable value for the key. */
export function describeDisks(replicas: readonly SimNode[], key: string): string {
  const held = replicas.map(({ name, disk }) => `${name} ${describe(disk.synced(key)?.state ?? null)}`);
  const accepted = replicas.map(({ disk }) => disk.synced(key)?.accepted);
  const [first] = accepted;
  const same = accepted.every((ballot) => first !== undefined && ballot !== undefined && sameBallot(first, ballot));
  return `${held.join(', ')}${same ? ', one ballot' : ''}`;
}

function describe(state: State | null): string {
  return state === null ? 'none' : text(state.value);
}

function text(value: Uint8Array | null): string {
  return value === null ? 'absent' : Buffer.from(value).toString('utf8');
}

export function describePhases({ nodes, machines }: SimCluster, whose: 'members' | 'machines'): string {
  return (whose === 'members' ? nodes : machines).map(({ name, phase }) => `${name} ${phase}`).join(', ');
}
