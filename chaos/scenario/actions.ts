/** The actions of the scenario language and their syntax. */
import { isValidStutter, STUTTER_DEFAULT, STUTTER_PERIOD_MAX_MS } from '../../cluster/processes/stutter.js';
import { NAME_PATTERN } from '../../src/core/cluster-file/schema.js';
import { explainCapTerm, POLICIES, policyNamed, type Policy } from '../../src/core/policy.js';
import { BITS_MAX } from '../faults/bit-flips.js';

export type Action =
  | { readonly kind: 'partition'; readonly expression: string }
  | {
      readonly kind: 'latency';
      readonly from: string;
      readonly to: string;
      readonly ms: number;
      readonly jitterMs: number;
    }
  | { readonly kind: 'bandwidth'; readonly from: string; readonly to: string; readonly kbPerSecond: number }
  | { readonly kind: 'resets'; readonly from: string; readonly to: string }
  | {
      readonly kind: 'kill' | 'pause' | 'restart' | 'stall-disk' | 'power-cut' | 'lose-disk' | 'rollback-disk';
      readonly node: string;
    }
  | { readonly kind: 'stutter'; readonly node: string; readonly runMs: number; readonly periodMs: number }
  | { readonly kind: 'full-disk'; readonly node: string }
  | { readonly kind: 'flip-bits'; readonly node: string; readonly bits: number }
  /** Membership changes. `replace` erases the node's data. */
  | { readonly kind: 'remove' | 'replace'; readonly node: string }
  | { readonly kind: 'slow-disk'; readonly node: string; readonly ms: number }
  | { readonly kind: 'skew'; readonly node: string; readonly offsetMs: number }
  | { readonly kind: 'drift'; readonly node: string; readonly ppm: number }
  | { readonly kind: 'policy'; readonly policy: Policy }
  | { readonly kind: 'add'; readonly zone?: string }
  | { readonly kind: 'heal' };

/** Parses one argument. Returns undefined if it is invalid. */
type ArgumentParser = (word: string) => string | number | undefined;

/** Parses the name of a node or zone. Whether it exists is checked once the whole file has been read. */
const node: ArgumentParser = (word) => (new RegExp(NAME_PATTERN).test(word) ? word : undefined);
/** Parses one end of a network link: a node, a zone, a client, `clients`, or `*` for every node. */
const parseLinkEndpoint: ArgumentParser = (word) => (word === '*' ? word : node(word));
const parseDuration: ArgumentParser = (word) => durationMs(word);
const parseClockOffset: ArgumentParser = (word) => {
  const ms = /^[+-]/.test(word) ? durationMs(word.slice(1)) : undefined;
  return ms === undefined ? undefined : ms * (word.startsWith('-') ? -1 : 1);
};
const bits: ArgumentParser = (word) => (/^[1-9]\d*$/.test(word) && Number(word) <= BITS_MAX ? Number(word) : undefined);
const scaledNumberParser =
  (pattern: RegExp, unit: number): ArgumentParser =>
  (word) =>
    pattern.test(word) && Number.isFinite(parseFloat(word) * unit) ? parseFloat(word) * unit : undefined;

interface ActionSyntax {
  readonly usage: string;
  /** The argument parsers in order, by the name of the action's field. */
  readonly fields: Readonly<Record<string, ArgumentParser>>;
}

const ACTION_SYNTAX: Readonly<Record<Action['kind'], ActionSyntax>> = {
  partition: { usage: 'partition n1 | n2 n3', fields: { expression: (word) => word || undefined } },
  latency: {
    usage: 'latency n1 n2 100ms [jitter 20ms]',
    fields: { from: parseLinkEndpoint, to: parseLinkEndpoint, ms: parseDuration, jitterMs: parseDuration },
  },
  bandwidth: {
    usage: 'bandwidth n1 n2 50KB/s',
    fields: { from: parseLinkEndpoint, to: parseLinkEndpoint, kbPerSecond: scaledNumberParser(/^[1-9]\d*KB\/s$/, 1) },
  },
  resets: { usage: 'resets n1 n2', fields: { from: parseLinkEndpoint, to: parseLinkEndpoint } },
  kill: { usage: 'kill n1', fields: { node } },
  pause: { usage: 'pause n1', fields: { node } },
  stutter: { usage: 'stutter n1 [20ms 200ms]', fields: { node, runMs: parseDuration, periodMs: parseDuration } },
  restart: { usage: 'restart n1', fields: { node } },
  add: { usage: 'add [ZONE]', fields: { zone: node } },
  remove: { usage: 'remove n1', fields: { node } },
  replace: { usage: 'replace n1', fields: { node } },
  'stall-disk': { usage: 'stall-disk n1', fields: { node } },
  'power-cut': { usage: 'power-cut n1', fields: { node } },
  'lose-disk': { usage: 'lose-disk n1', fields: { node } },
  'rollback-disk': { usage: 'rollback-disk n1', fields: { node } },
  'slow-disk': { usage: 'slow-disk n1 200ms', fields: { node, ms: parseDuration } },
  'full-disk': { usage: 'full-disk n1', fields: { node } },
  'flip-bits': { usage: 'flip-bits n1 20', fields: { node, bits } },
  skew: { usage: 'skew n1 +1h', fields: { node, offsetMs: parseClockOffset } },
  drift: { usage: 'drift n1 +5%', fields: { node, ppm: scaledNumberParser(/^[+-]\d+(?:\.\d+)?%$/, 10_000) } },
  policy: { usage: 'policy PA/EC', fields: { policy: policyNamed } },
  heal: { usage: 'heal', fields: {} },
};

/** The allowed arguments, where the usage example does not show them. */
const ALLOWED_VALUE_HINTS: Partial<Record<Action['kind'], string>> = {
  policy: `, one of ${POLICIES.join(', ')}`,
  stutter: `, with a run time below the period, which is at most ${STUTTER_PERIOD_MAX_MS / 1_000}s`,
  'flip-bits': `, with 1 to ${BITS_MAX} bits`,
};

/** A usage example for each action. */
export const ACTION_USAGES: readonly string[] = Object.values(ACTION_SYNTAX).map(({ usage }) => usage);

/**
 * Normalizes an action's arguments to one string each: joins the words of a partition expression, and adds the default
 * jitter of a latency action and the default times of a stutter.
 */
function normalizeArguments(kind: Action['kind'], words: readonly string[]): readonly string[] {
  if (kind === 'partition') return [words.join(' ')];
  if (kind === 'stutter' && words.length === 1)
    return [...words, `${STUTTER_DEFAULT.runMs}ms`, `${STUTTER_DEFAULT.periodMs}ms`];
  if (kind !== 'latency') return words;
  const [from = '', to = '', ms = '', jitter = 'jitter', jitterMs = '0ms', ...rest] = words;
  return jitter === 'jitter' ? [from, to, ms, jitterMs, ...rest] : words;
}

const INSTANT_ACTION_KINDS: readonly Action['kind'][] = ['restart', 'add', 'remove', 'replace', 'policy', 'heal'];

/** Returns whether this is a one-off action, which cannot have a `for` duration. */
export function isInstant({ kind }: Action): boolean {
  return INSTANT_ACTION_KINDS.includes(kind);
}

/** Parses an action. Returns an error message if it is invalid. */
export function parseAction(words: readonly string[]): Action | string {
  const [first = '', ...rest] = words;
  const word = Object.hasOwn(ACTION_SYNTAX, first) ? ACTION_SYNTAX[first as Action['kind']] : undefined;
  if (word === undefined) {
    return `there is no action ${JSON.stringify(first)}. The actions are ${Object.keys(ACTION_SYNTAX).join(', ')}`;
  }
  const kind = first as Action['kind'];
  if (kind === 'add' && rest.length === 0) return { kind };
  const fields = Object.entries(word.fields);
  const given = normalizeArguments(kind, rest);
  const values = fields.map(([name, read], index) => [name, read(given[index] ?? '')] as const);
  const action = { kind, ...Object.fromEntries(values) } as Action;
  const fits = given.length === fields.length && values.every(([, value]) => value !== undefined);
  if (fits && hasConsistentTimes(action)) return action;
  const advice = first === 'policy' ? explainCapTerm(rest.join(' ')) : undefined;
  if (advice !== undefined) return advice;
  return `invalid action "${words.join(' ')}". Usage: ${word.usage}${ALLOWED_VALUE_HINTS[kind] ?? ''}`;
}

function hasConsistentTimes(action: Action): boolean {
  if (action.kind === 'stutter') return isValidStutter(action);
  return action.kind !== 'latency' || action.jitterMs <= action.ms;
}

const MS_PER_UNIT: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** Parses a duration such as `500ms`, `10s`, `2m` or `1h`. Returns undefined if it is invalid. */
export function durationMs(text: string | undefined): number | undefined {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text ?? '') ?? [];
  const ms = unit === undefined ? undefined : Math.round(Number(amount) * MS_PER_UNIT[unit]!);
  return Number.isSafeInteger(ms) ? ms : undefined;
}
