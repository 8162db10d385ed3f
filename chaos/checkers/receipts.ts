/** Checks that each receipt is internally consistent and claims no more durable copies than existed. */
import { isLevel, requiredReplicas } from '../../src/core/level.js';
import { isPolicy } from '../../src/core/policy.js';
import { GUARANTEES } from '../../src/core/receipt.js';
import type { HistoryReceipt } from '../history.js';
import { describe, isConditional, isMutation, isTransactional, type Operation } from './operation.js';
import { strongestGuarantee } from './strongest-guarantee.js';
import { verdictOf, type Verdict, type Violation } from './verdict.js';

/** The replicas that had this version, or a later one, on disk when its receipt was issued. */
export interface DurableCopies {
  readonly key: string;
  readonly version: string;
  readonly nodes: readonly string[];
}

interface ReceiptOptions {
  /** The replication factor. */
  readonly replicas: number;
  readonly copies?: readonly DurableCopies[];
  /** Whether the history has no last-writer-wins write, which would weaken the receipts of other calls. */
  readonly hasNoLwwWrites?: boolean;
}

export function checkReceipts(operations: readonly Operation[], options: ReceiptOptions): Verdict {
  const copies = new Map(options.copies?.map((seen) => [JSON.stringify([seen.key, seen.version]), seen.nodes]));
  const violations: Violation[] = [];
  let checked = 0;
  for (const operation of operations) {
    const { receipt, key, version, outcome } = operation;
    if (receipt === undefined || outcome !== 'ok') continue;
    checked += 1;
    const there = version === undefined ? undefined : copies.get(JSON.stringify([key, version]));
    const problem =
      receiptProblem(operation, receipt, options.replicas) ??
      copiesProblem(operation, receipt, there) ??
      (options.hasNoLwwWrites === true ? weaknessProblem(operation, receipt) : undefined);
    if (problem === undefined) continue;
    violations.push({ key, explanation: `${describe(operation)}: ${problem}`, operations: [operation] });
  }
  return verdictOf('receipts', checked, violations);
}

/** Describes the first inconsistency in a receipt, or returns undefined. Absent fields are not checked. */
function receiptProblem(operation: Operation, receipt: HistoryReceipt, replicaCount: number): string | undefined {
  // A transaction also lists the missing replicas of its other keys, which do not count towards one key's replicas.
  const missing = receipt.missing?.filter((node) => receipt.replicas?.includes(node) === true);
  const ofOneKey = isTransactional(operation) ? { ...receipt, missing } : receipt;
  // A reply that is replayed from an idempotency record has 0 acks, because no replica of the key was contacted. Its
  // `durableCopies` describes the first attempt.
  const isFromRecord = receipt.replayed === true && receipt.acks === 0;
  return (
    replicaListsProblem(ofOneKey, replicaCount) ??
    levelProblem(isFromRecord ? { ...receipt, acks: undefined } : receipt, replicaCount) ??
    guaranteeProblem(operation, isFromRecord ? { ...receipt, acks: receipt.durableCopies ?? 0 } : receipt, replicaCount)
  );
}

function replicaListsProblem(receipt: HistoryReceipt, replicaCount: number): string | undefined {
  const { acks, replicas = [], missing = [] } = receipt;
  if (new Set(replicas).size !== replicas.length) return 'the receipt lists the same replica twice';
  // Cassandra does not report which replicas responded, so both lists may be empty.
  if (acks !== undefined && replicas.length + missing.length > 0 && acks !== replicas.length) {
    return `the receipt counts ${acks} acknowledgements but lists ${replicas.length} responding replicas`;
  }
  const both = missing.filter((node) => replicas.includes(node));
  if (both.length > 0) return `the receipt lists ${both.join(', ')} as both responding and missing`;
  if (replicas.length + missing.length > replicaCount) {
    return `the receipt lists more replicas than the replication factor of ${replicaCount}`;
  }
  return countsProblem(receipt, replicaCount);
}

function countsProblem(receipt: HistoryReceipt, replicaCount: number): string | undefined {
  const { acks = 0, missing, hinted = 0, durableCopies = 0, rounds, degraded } = receipt;
  if (acks > replicaCount)
    return `the receipt counts ${acks} acknowledgements, but the key has only ${replicaCount} replicas`;
  if (durableCopies > replicaCount)
    return `the receipt claims ${durableCopies} durable copies, but the key has only ${replicaCount} replicas`;
  // A degraded write (one acknowledged by too few replicas) is exempt: it may store a hinted-handoff copy for a slow
  // replica that then responds and so is not listed as missing.
  if (hinted > 0 && missing?.length === 0 && degraded !== true)
    return 'the receipt reports hinted handoff although no replica was missing';
  if (hinted >= replicaCount)
    return `the receipt reports hinted handoff for ${hinted} of ${replicaCount} replicas, although at least one responded`;
  return rounds === 0 && acks > 1 ? `the receipt counts ${acks} acknowledgements but no network round trip` : undefined;
}

function levelProblem({ level, required, acks, degraded }: HistoryReceipt, replicaCount: number): string | undefined {
  if (level === undefined) return undefined;
  if (!isLevel(level)) return `the receipt has the unknown consistency level ${String(level)}`;
  const needed = requiredReplicas(level, replicaCount);
  if (required !== undefined && required !== needed)
    return `level ${level} requires ${needed} of ${replicaCount} replicas, but the receipt says ${required}`;
  if (acks === undefined || degraded === undefined) return undefined;
  if (!degraded && acks < needed)
    return `level ${level} got only ${acks} of ${needed} required acknowledgements, but the receipt is not marked degraded`;
  return degraded && acks >= needed
    ? `the receipt is marked degraded although enough replicas responded for level ${level}`
    : undefined;
}

function guaranteeProblem(operation: Operation, receipt: HistoryReceipt, replicaCount: number): string | undefined {
  const { policy, level, acks, guarantee, degraded = false, superseded } = receipt;
  if (superseded === true && !isMutation(operation))
    return 'the receipt marks a read as superseded, which only a write can be';
  if (superseded === true && guarantee === 'linearizable') return 'a superseded write claims to be linearizable';
  if (policy !== undefined && !isPolicy(policy)) return `the receipt has the unknown policy ${String(policy)}`;
  if (policy === undefined || level === undefined || acks === undefined) return undefined;
  const alwaysConsensus = usesConsensus(operation);
  const max = strongestGuarantee({ policy, level, acks, replicas: replicaCount, degraded, alwaysConsensus });
  const at = `${level} under ${policy} with ${acks} of ${replicaCount} acknowledgements${degraded ? ', degraded' : ''}`;
  if (max === 'impossible') return `the operation succeeded, but should have failed at ${at}`;
  return GUARANTEES.indexOf(guarantee) < GUARANTEES.indexOf(max)
    ? `the receipt claims ${guarantee} at ${at}, but the strongest possible guarantee is ${max}`
    : undefined;
}

/** The other checkers trust a weak receipt, so one without a cause would hide a violation from them. */
function weaknessProblem(operation: Operation, receipt: HistoryReceipt): string | undefined {
  const { guarantee, level, degraded, replayed, afterLatencyWrite } = receipt;
  if (afterLatencyWrite === true) return 'the receipt reports a last-writer-wins write under PC/EC';
  const mayBeWeak = (level === 'ONE' && !usesConsensus(operation)) || degraded === true || replayed === true;
  return guarantee === 'linearizable' || mayBeWeak || operation.kind === 'resolve'
    ? undefined
    : `the call must be linearizable under PC/EC, but its receipt says ${guarantee}`;
}

function usesConsensus(operation: Operation): boolean {
  return isTransactional(operation) || (isMutation(operation) && (isConditional(operation) || operation.named));
}

function copiesProblem(
  operation: Operation,
  receipt: HistoryReceipt,
  there: readonly string[] | undefined,
): string | undefined {
  if (there === undefined) return undefined;
  const { acks, durableCopies, replicas } = receipt;
  const found = `only ${there.length} replicas had the version on disk: ${there.join(', ') || 'none'}`;
  if (durableCopies !== undefined && durableCopies > there.length)
    return `the receipt claims ${durableCopies} durable copies, but ${found}`;
  if (!isMutation(operation)) return undefined;
  if (acks !== undefined && acks > there.length) return `the receipt counts ${acks} acknowledgements, but ${found}`;
  const without = replicas?.filter((node) => !there.includes(node)) ?? [];
  return without.length > 0 ? `${without.join(', ')} acknowledged the write without having it on disk` : undefined;
}
