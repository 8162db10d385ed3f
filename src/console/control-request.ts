/** Validates the body of POST /api/control. */
import { invalidArgument } from '../core/errors.js';
import { isLevel } from '../core/level.js';
import { isPolicy, POLICIES } from '../core/policy.js';
import type { Control, LoadSettings, ZoneControl } from './api.js';
import { RATE_MAX } from './load-generator.js';
import { TOUR_STEPS } from './tour/steps.js';

/** Maximum injected latency. Requests would time out with any longer delay anyway. */
const INJECTED_LATENCY_MAX_MS = 5_000;
const TAB_ID_LENGTH_MAX = 64;

/** Parses an operator action, given the valid node ids. Throws INVALID_ARGUMENT if the body is invalid. */
export function parseControl(body: unknown, nodes: readonly string[]): Control {
  if (typeof body !== 'object' || body === null) return refuse('the body must be a JSON object with "do"');
  const fields = body as Readonly<Record<string, unknown>>;
  if ('zone' in fields) return zoneControlOf(fields);
  const node = (name: string): string => parseNodeId(fields[name], name, nodes);
  switch (fields['do']) {
    case 'cut':
    case 'mend':
      return { do: fields['do'], ...linkOf(node) };
    case 'slow':
      return { do: 'slow', node: node('node'), ms: parseNumberInRange(fields['ms'], 'ms', 0, INJECTED_LATENCY_MAX_MS) };
    case 'partition':
      return { do: 'partition', apart: parseNodeIds(fields['apart'], nodes) };
    case 'heal':
    case 'spike':
      return { do: fields['do'] };
    case 'policy':
      return policyControlOf(fields['policy']);
    case 'load':
      return { do: 'load', settings: parseLoadSettings(fields['settings']) };
    case 'tour':
      return { do: 'tour', step: stepNumber(fields['step']), page: parseTabId(fields['page']) };
    case 'tour-stay':
    case 'tour-leave':
      return { do: fields['do'], page: parseTabId(fields['page']) };
    default:
      if (isProcessControl(fields['do'])) return { do: fields['do'], node: node('node') };
      return refuse(`the "do" field is not a known action: ${describeValue(fields['do'])}`);
  }
}

function policyControlOf(policy: unknown): Control {
  return isPolicy(policy) ? { do: 'policy', policy } : refuse(`"policy" must be one of ${POLICIES.join(', ')}`);
}

function zoneControlOf({ do: action, zone, otherZone, ms, node }: Readonly<Record<string, unknown>>): ZoneControl {
  if (typeof zone !== 'string') return refuse(`"zone" must be the name of a zone, not ${describeValue(zone)}`);
  if (node !== undefined) return refuse('give either "node" or "zone", not both');
  if (isProcessControl(action)) return { do: action, zone };
  if (action === 'slow') return { do: action, zone, ms: parseNumberInRange(ms, 'ms', 0, INJECTED_LATENCY_MAX_MS) };
  if (action !== 'cut' && action !== 'mend') return refuse(`the action ${describeValue(action)} does not take a zone`);
  if (typeof otherZone !== 'string' || otherZone === zone) return refuse('"otherZone" must name a second zone');
  return { do: action, zone, otherZone };
}

const PROCESS_CONTROLS = ['kill', 'pause', 'stutter', 'resume', 'restart'] as const;

function isProcessControl(name: unknown): name is (typeof PROCESS_CONTROLS)[number] {
  return PROCESS_CONTROLS.includes(name as (typeof PROCESS_CONTROLS)[number]);
}

function linkOf(node: (name: string) => string): { a: string; b: string } {
  const [a, b] = [node('a'), node('b')];
  return a === b ? refuse('the link ends "a" and "b" must be two nodes that differ') : { a, b };
}

function parseLoadSettings(value: unknown): LoadSettings {
  if (typeof value !== 'object' || value === null) return refuse('"settings" must be an object');
  const { running, ratePerSecond, readShare, level } = value as Readonly<Record<string, unknown>>;
  if (typeof running !== 'boolean') return refuse('"running" must be true or false');
  if (level !== 'EACH' && !isLevel(level)) return refuse('"level" must be EACH, ONE, QUORUM or ALL');
  return {
    running,
    ratePerSecond: parseNumberInRange(ratePerSecond, 'ratePerSecond', 1, RATE_MAX),
    readShare: parseNumberInRange(readShare, 'readShare', 0, 1),
    level,
  };
}

function stepNumber(value: unknown): number {
  if (typeof value === 'number' && TOUR_STEPS[value] !== undefined) return value;
  return refuse(`"step" must be a whole number from 0 to ${TOUR_STEPS.length - 1}, not ${describeValue(value)}`);
}

function parseTabId(value: unknown): string {
  if (typeof value === 'string' && value.length > 0 && value.length <= TAB_ID_LENGTH_MAX) return value;
  return refuse(`"page" must be an id of 1 to ${TAB_ID_LENGTH_MAX} characters`);
}

function parseNumberInRange(value: unknown, name: string, min: number, max: number): number {
  if (typeof value === 'number' && value >= min && value <= max) return value;
  return refuse(`"${name}" must be a number from ${min} to ${max}, not ${describeValue(value)}`);
}

function parseNodeId(value: unknown, field: string, nodes: readonly string[]): string {
  if (typeof value === 'string' && nodes.includes(value)) return value;
  return refuse(`"${field}" must be one of ${nodes.join(', ')}, not ${describeValue(value)}`);
}

function parseNodeIds(value: unknown, nodes: readonly string[]): string[] {
  if (!Array.isArray(value)) return refuse('"apart" must be a list of nodes');
  return [...new Set(value.map((name: unknown) => parseNodeId(name, 'apart', nodes)))];
}

function describeValue(value: unknown): string {
  return value === undefined ? 'nothing' : JSON.stringify(value);
}

function refuse(message: string): never {
  throw invalidArgument(`Nothing was done: ${message}.`);
}
