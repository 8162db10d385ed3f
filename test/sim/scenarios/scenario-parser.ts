/** Parses the settings and arguments in a scenario script (see scenario.ts). */
import { isLevel, type Level } from '../../../src/core/level.js';
import type { MemberChange } from '../../../src/core/members/rebalance-plan.js';
import { isPolicy, POLICY_DEFAULT, type Policy } from '../../../src/core/policy.js';
import { addressesOf } from '../../node/test-cluster.js';
import { PINNED_SETTINGS, type NodeSettings } from '../plan/node-settings.js';
import type { Plan } from '../plan/plan.js';
import { makeIncrement } from '../../../src/core/register/counter.js';
import type { Expectation, Mutation } from '../../../src/core/register/operation.js';
import { SCENARIO_DISK } from './scenario-plan.js';

export function policyOf(lines: readonly string[]): Policy {
  const policy = settingOf('policy', lines);
  return isPolicy(policy) ? policy : POLICY_DEFAULT;
}

export function nodesOf(lines: readonly string[]): string[] {
  const count = Number(settingOf('nodes', lines) ?? 3);
  return Array.from({ length: count }, (_, index) => `n${index + 1}`);
}

export function replicasOf(lines: readonly string[]): number {
  return Number(settingOf('replicas', lines) ?? 3);
}

export type Features = NodeSettings & Pick<Plan, 'disk'> & Partial<Pick<Plan, 'graceMs'>>;

export function featuresOf(lines: readonly string[]): Features {
  const grace = settingOf('grace', lines);
  return {
    ...PINNED_SETTINGS,
    ...(grace !== undefined && { graceMs: milliseconds(grace) }),
    forwardsWrites: settingOf('forwarding', lines) === 'on',
    disk: settingOf('segments', lines) === 'large' ? { ...SCENARIO_DISK, segmentBytes: 1e6 } : SCENARIO_DISK,
    trustsOwnClock: settingOf('own-clocks', lines) === 'on',
    historyEntriesMax: settingOf('history', lines) === 'off' ? 0 : undefined,
    makesClaims: settingOf('claims', lines) === 'on',
  };
}

function settingOf(name: string, lines: readonly string[]): string | undefined {
  return lines
    .map((line) => line.trim().split(/\s+/))
    .find(([first]) => first === name)
    ?.at(1);
}

export function mutationOf(words: readonly string[], expect: Expectation | null): Mutation {
  const [verb, , value = ''] = words;
  const ttlMs = milliseconds(after('ttl', words) ?? '0ms');
  if (verb === 'delete') return { kind: 'delete', expect };
  if (verb === 'increment')
    return makeIncrement(Number(value), { min: Number(after('min', words) ?? -Infinity) }, ttlMs);
  return { kind: 'put', value: Buffer.from(value), encoding: 'bytes', ttlMs, expect };
}

/** Returns undefined if the verb is not a membership command. */
export function memberChangeOf(verb: string, subject: string): MemberChange | undefined {
  if (verb === 'accept-loss') return { kind: 'accept-loss', lost: subject.split(',') };
  if (verb === 'zones')
    return { kind: 'zones', zones: Object.fromEntries(subject.split(',').map((zone, at) => [`n${at + 1}`, zone])) };
  if (verb === 'remove') return { kind: 'remove', node: subject };
  if (verb === 'add') return { kind: 'add', node: subject, at: addressesOf([subject])[subject]! };
  return verb === 'replicas' ? { kind: 'replicas', replicas: Number(subject) } : undefined;
}

export function levelOf(words: readonly string[]): Level {
  const level = after('at', words) ?? 'QUORUM';
  if (!isLevel(level)) throw new Error(`unknown consistency level ${level}`);
  return level;
}

export function after(name: string, words: readonly string[]): string | undefined {
  const at = words.indexOf(name);
  return at < 0 ? undefined : words[at + 1];
}

/** Parses a duration such as `+60s`, `-20ms` or `500us`. */
export function milliseconds(text: string | undefined): number {
  const match = /^([+-]?\d+)(ms|s|us)$/.exec(text ?? '');
  if (match === null) throw new Error(`expected a duration such as 500ms, got ${text ?? 'nothing'}`);
  const unit = { ms: 1, s: 1_000, us: 0.001 }[match[2] as 'ms' | 's' | 'us'];
  return Number(match[1]) * unit;
}
