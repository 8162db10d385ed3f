/**
 * Parses scenario files, which have one directive per line. See "Scenario files" in docs/experiments/chaos.md for the
 * format.
 */
import { plannedNodes } from '../../cluster/planned-topology.js';
import { checkZones } from '../../cluster/planned-zones.js';
import { type FulcrumError, invalidArgument } from '../../src/core/errors.js';
import { explainCapTerm, POLICIES, POLICY_DEFAULT, policyNamed, type Policy } from '../../src/core/policy.js';
import { LinkEndpoints, type NamedClient } from '../link-endpoints.js';
import { isWorkload, WORKLOADS, type WorkloadName } from '../workloads.js';
import { parseZoneLatency } from '../zone-latency.js';
import { durationMs, isInstant, parseAction } from './actions.js';
import { actionProblem, clientProblem, nodeProblem, nodesOfRun, catchErrorMessage } from './validate-names.js';
import type { Scenario, Step } from './scenario.js';

const NODES_MAX = 9;
const SECONDS_MAX = 3_600;
const REPEATS_MAX = 1_000;
const STEPS_MAX = 100_000;
const ADDED_NODES_MAX = 100;
const CLIENTS_MAX = 20;
const LINE_LENGTH_MAX = 4_096;

interface Draft {
  title: string;
  about: string[];
  nodes: number | undefined;
  zones: { readonly names: readonly string[]; readonly line: number } | undefined;
  zoneLatency: { readonly setting: string; readonly line: number } | undefined;
  clients: (NamedClient & { readonly line: number })[];
  replicas: number | undefined;
  policies: Policy[];
  late: { readonly nodes: readonly string[]; readonly line: number };
  workloads: WorkloadName[];
  seconds: number;
  steps: Step[];
}

/** Applies one line of a scenario file to the scenario being built. Returns an error message if the line is invalid. */
type DirectiveParser = (draft: Draft, words: readonly string[], line: number) => string | undefined;

const integerDirective =
  (name: 'nodes' | 'replicas' | 'seconds', max: number): DirectiveParser =>
  (draft, words) => {
    const given = Number(words[0]);
    const fits = words.length === 1 && Number.isInteger(given) && given >= 1 && given <= max;
    if (fits) draft[name] = given;
    return fits ? undefined : `"${name}" takes a number from 1 to ${max}`;
  };

const DIRECTIVE_PARSERS: Readonly<Record<string, DirectiveParser>> = {
  title: (draft, words) => {
    draft.title = words.join(' ');
    return draft.title === '' ? 'the title is missing' : undefined;
  },
  about: (draft, words) => {
    draft.about.push(words.join(' '));
    return undefined;
  },
  nodes: integerDirective('nodes', NODES_MAX),
  zones: (draft, words, line) => {
    const names = words.join(' ').match(/[^ ,]+/g) ?? [];
    draft.zones = { names, line };
    if (names.length === 0 || names.length > NODES_MAX)
      return `"zones" takes 1 to ${NODES_MAX} names, such as eu us ap`;
    return catchErrorMessage(() => checkZones(names));
  },
  'zone-latency': (draft, words, line) => {
    if (draft.zoneLatency !== undefined) return '"zone-latency" is set twice: put all times on one line';
    draft.zoneLatency = { setting: words.join(' '), line };
    return undefined;
  },
  client: (draft, words, line) => {
    const [name = '', keyword, zone] = words;
    if (words.length !== (keyword === 'in' ? 3 : 1)) return 'invalid "client" line. Usage: client app1 [in ZONE]';
    if (draft.clients.some((client) => client.name === name)) return `client ${name} is declared twice`;
    draft.clients.push({ name, zone, line });
    return draft.clients.length > CLIENTS_MAX ? `the scenario has more than ${CLIENTS_MAX} clients` : undefined;
  },
  replicas: integerDirective('replicas', NODES_MAX),
  seconds: integerDirective('seconds', SECONDS_MAX),
  policy: (draft, words) => {
    draft.policies = words.includes('each') ? [...POLICIES] : words.flatMap((word) => policyNamed(word) ?? []);
    const advice = words.map(explainCapTerm).find((one) => one !== undefined);
    if (advice !== undefined) return advice;
    const fits = words.length > 0 && (words.join() === 'each' || draft.policies.length === words.length);
    return fits ? undefined : `"policy" takes one or more of ${POLICIES.join(', ')}, or "each"`;
  },
  late: (draft, nodes, line) => {
    draft.late = { nodes, line };
    return nodes.length > 0 ? undefined : '"late" takes the names of nodes';
  },
  workload: (draft, words) => {
    draft.workloads = words.filter(isWorkload);
    const fits = words.length > 0 && draft.workloads.length === words.length;
    return fits ? undefined : `"workload" takes one or more of ${Object.keys(WORKLOADS).join(', ')}`;
  },
  at: (draft, words, line) => {
    const [time, ...rest] = words;
    const atMs = durationMs(time);
    if (atMs === undefined) return `"at" takes a time such as 10s, not ${JSON.stringify(time ?? '')}`;
    return addStep(draft, line, [atMs], rest);
  },
  from: (draft, words, line) => {
    const [from, to, end, every, period, ...rest] = words;
    const [fromMs, toMs, periodMs] = [durationMs(from), durationMs(end), durationMs(period)];
    const fits =
      to === 'to' && every === 'every' && fromMs !== undefined && toMs !== undefined && periodMs !== undefined;
    if (!fits || periodMs === 0 || toMs < fromMs)
      return 'invalid "from" line. Usage: from 10s to 50s every 4s for 2s ACTION';
    if ((toMs - fromMs) / periodMs > REPEATS_MAX) return `the step repeats more than ${REPEATS_MAX} times`;
    const times: number[] = [];
    for (let atMs = fromMs; atMs < toMs; atMs += periodMs) times.push(atMs);
    return addStep(draft, line, times, rest);
  },
};

function addStep(draft: Draft, line: number, times: readonly number[], words: readonly string[]): string | undefined {
  let rest = words;
  let forMs: number | undefined;
  if (rest[0] === 'for') {
    forMs = durationMs(rest[1]);
    if (forMs === undefined) return `"for" takes a time such as 10s, not ${JSON.stringify(rest[1] ?? '')}`;
    rest = rest.slice(2);
  }
  const action = parseAction(rest);
  if (typeof action === 'string') return action;
  if (forMs !== undefined && isInstant(action)) return `"${action.kind}" has no duration: remove "for"`;
  if (draft.steps.length + times.length > STEPS_MAX) return `the scenario has more than ${STEPS_MAX} steps`;
  draft.steps.push(...times.map((atMs) => ({ line, atMs, forMs, action })));
  return undefined;
}

/**
 * Parses the text of a scenario file.
 *
 * @param file - The file name for error messages. Default: `name`.
 * @throws INVALID_ARGUMENT with the number of the first invalid line.
 * @example
 * ```ts
 * const scenario = parseScenario('pause', 'title Pause\nworkload register\nat 5s for 10s pause n1');
 * ```
 */
export function parseScenario(name: string, text: string, file = name): Required<Scenario> {
  const draft: Draft = {
    title: '',
    about: [],
    nodes: undefined,
    zones: undefined,
    zoneLatency: undefined,
    clients: [],
    replicas: undefined,
    policies: [POLICY_DEFAULT],
    late: { nodes: [], line: 1 },
    workloads: [],
    seconds: 60,
    steps: [],
  };
  text.split(/\r\n?|\n/).forEach((written, index) => {
    if (written.length > LINE_LENGTH_MAX)
      throw invalidLineError(file, index + 1, `the line is longer than ${LINE_LENGTH_MAX} characters`);
    const [word, ...rest] = written
      .replace(/(^|\s)#.*$/, '')
      .split(/\s+/)
      .filter((part) => part !== '');
    if (word === undefined) return;
    const read = Object.hasOwn(DIRECTIVE_PARSERS, word) ? DIRECTIVE_PARSERS[word]! : undefined;
    const problem =
      read === undefined
        ? `unknown directive ${JSON.stringify(word)}. A line begins with ${Object.keys(DIRECTIVE_PARSERS).join(', ')}`
        : read(draft, rest, index + 1);
    if (problem !== undefined) throw invalidLineError(file, index + 1, problem);
  });
  return finalizeScenario(name, draft, file);
}

function finalizeScenario(name: string, draft: Draft, file: string): Required<Scenario> {
  const { title, about, policies, workloads, seconds, steps } = draft;
  const nodes = plannedNodes(undefined, { nodes: draft.nodes, zones: draft.zones?.names });
  const { replicas = Math.min(3, nodes) } = draft;
  if (title === '') throw invalidLineError(file, 1, 'the scenario has no title');
  if (workloads.length === 0) throw invalidLineError(file, 1, 'the scenario has no workload');
  if (steps.length === 0) throw invalidLineError(file, 1, 'the scenario has no steps: add an "at" or "from" line');
  const flip = steps.find(({ action }) => action.kind === 'flip-bits');
  if (flip !== undefined && !workloads.includes('large-values'))
    throw invalidLineError(
      file,
      flip.line,
      '"flip-bits" damages only large values: add large-values to the "workload" line',
    );
  if (replicas > nodes)
    throw invalidLineError(file, 1, `the scenario asks for ${replicas} replicas but has only ${nodes} nodes`);
  const added = steps.filter(({ action }) => action.kind === 'add').length;
  if (added > ADDED_NODES_MAX) throw invalidLineError(file, 1, `the scenario adds more than ${ADDED_NODES_MAX} nodes`);
  const ordered = [...steps].sort((a, b) => a.atMs - b.atMs);
  const zones = draft.zones?.names ?? [];
  const clients = draft.clients.map(({ line: _line, ...client }) => client);
  const parties = new LinkEndpoints(nodesOfRun(nodes, zones, ordered), clients);
  for (const [line, problem] of lineProblems(draft, nodes, parties)) {
    if (problem !== undefined) throw invalidLineError(file, line, problem);
  }
  const cluster = { nodes, replicas, zones, zoneLatency: draft.zoneLatency?.setting ?? '0', clients };
  const late = draft.late.nodes;
  return { name, title, about: about.join(' '), ...cluster, policies, late, workloads, seconds, steps: ordered };
}

/** Checks the lines that depend on other lines. Yields each line's number with its problem, if it has one. */
function* lineProblems(draft: Draft, nodes: number, parties: LinkEndpoints): Generator<[number, string | undefined]> {
  const { zones, zoneLatency, clients, late, steps, seconds } = draft;
  if (zones !== undefined) yield [zones.line, catchErrorMessage(() => checkZones(zones.names, nodes))];
  if (zoneLatency !== undefined)
    yield [zoneLatency.line, catchErrorMessage(() => parseZoneLatency(zoneLatency.setting, parties.zones))];
  for (const client of clients) yield [client.line, clientProblem(client, parties)];
  for (const name of late.nodes) yield [late.line, nodeProblem(name, parties)];
  for (const [index, { line, atMs, action }] of steps.entries()) {
    const isRepeat = action === steps[index - 1]?.action;
    yield [line, (isRepeat ? undefined : actionProblem(action, parties)) ?? timeProblem(atMs, seconds)];
  }
}

function timeProblem(atMs: number, seconds: number): string | undefined {
  return atMs > seconds * 1_000 ? `the step begins after the end of the run, which is at ${seconds}s` : undefined;
}

function invalidLineError(file: string, line: number, problem: string): FulcrumError {
  return invalidArgument(`${file}:${line}: ${problem}.`);
}
