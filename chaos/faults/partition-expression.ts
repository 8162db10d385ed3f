/**
 * Parses partition expressions. Commas separate clauses, and spaces separate nodes:
 *
 *     n1 | n2 n3        two or more groups that cannot reach each other
 *     n1 > n2           drops data from n1 to n2, but not from n2 to n1
 *     isolate n2        cuts each listed node off from all other nodes
 *     bridge n3         splits the other nodes into two halves that both reach n3
 *     ring              each node reaches only its two neighbours, in node order
 *
 * A zone stands for its nodes, which stay connected to each other. The first two forms accept named clients, and
 * `clients` for all clients. They do not affect unlisted nodes or clients.
 */
import { type FulcrumError, invalidArgument } from '../../src/core/errors.js';
import type { DirectedLink } from '../network.js';
import { CLIENTS, type LinkEndpoints } from '../link-endpoints.js';

/** Returns the distinct directed links to cut. Throws INVALID_ARGUMENT if the expression is malformed. */
export function parsePartition(expression: string, parties: LinkEndpoints): DirectedLink[] {
  const clauses = expression.split(',').map((clause) => clause.trim());
  if (clauses.some((clause) => clause === ''))
    throw invalidPartitionError(expression, 'the comma-separated expression has an empty part');
  const cuts = clauses.flatMap((clause) => parseClause(clause, parties));
  return [...new Map(cuts.map((cut) => [`${cut.from}>${cut.to}`, cut])).values()];
}

function parseClause(clause: string, parties: LinkEndpoints): DirectedLink[] {
  const [word = '', ...rest] = clause.split(/\s+/);
  if (Object.hasOwn(KEYWORD_CLAUSE_PARSERS, word) && !parties.names.includes(word))
    return KEYWORD_CLAUSE_PARSERS[word]!(clause, rest, parties);
  const isOneWay = clause.includes('>');
  if (isOneWay && clause.includes('|'))
    throw invalidPartitionError(clause, 'the clause mixes | and >; write two clauses separated by a comma');
  const sides = clause.split(isOneWay ? '>' : '|').map((side) => side.split(/\s+/).filter((name) => name !== ''));
  if (sides.length < 2)
    throw invalidPartitionError(clause, 'the partition has one side only; separate groups of nodes with | or >');
  if (isOneWay && sides.length > 2)
    throw invalidPartitionError(clause, 'the clause has more than one >; separate one-way cuts with commas');
  if (sides.some((side) => side.length === 0))
    throw invalidPartitionError(clause, 'one side is empty; name a node on each side of | or >');
  return cutsBetween(clause, sides, isOneWay, parties);
}

function cutsBetween(
  clause: string,
  sides: readonly string[][],
  isOneWay: boolean,
  parties: LinkEndpoints,
): DirectedLink[] {
  for (const name of sides.flat()) assertKnownName(clause, name, parties.names);
  const groups = sides.map((side) => side.flatMap((name) => parties.expand(name)));
  assertNoDuplicates(clause, groups.flat());
  const client = groups.flat().find((name) => parties.client(name) !== undefined);
  if (client !== undefined && groups.flat().includes(CLIENTS))
    throw invalidPartitionError(clause, `"${CLIENTS}" already includes ${client}; name each client instead`);
  const [senders = [], receivers = []] = groups;
  const cuts = (isOneWay ? oneWayCuts(senders, receivers) : cutsBetweenAllSides(groups)).filter(({ from, to }) =>
    parties.areLinked(from, to),
  );
  if (cuts.length === 0)
    throw invalidPartitionError(clause, 'clients connect only to nodes, so one side must have a node');
  return cuts;
}

type KeywordClauseParser = (clause: string, named: readonly string[], parties: LinkEndpoints) => DirectedLink[];

const KEYWORD_CLAUSE_PARSERS: Readonly<Record<string, KeywordClauseParser>> = {
  isolate(clause, named, parties) {
    if (named.length === 0) throw invalidPartitionError(clause, '"isolate" must say which node to isolate');
    const groups = named.map((name) => nodesOf(clause, name, parties));
    assertNoDuplicates(clause, groups.flat());
    return cutsBetweenAllSides([...groups, parties.nodes.filter((node) => !groups.flat().includes(node))]);
  },
  bridge(clause, named, parties) {
    const [bridge] = named;
    if (bridge === undefined || named.length > 1)
      throw invalidPartitionError(clause, '"bridge" must name one node or zone');
    const kind = nodesOf(clause, bridge, parties).includes(bridge) ? 'nodes' : 'zones';
    const others = parties[kind].filter((name) => name !== bridge).map((name) => parties.expand(name));
    if (others.length < 2) throw invalidPartitionError(clause, `a bridge partition needs at least 3 ${kind}`);
    const middle = Math.ceil(others.length / 2);
    return cutsBetweenAllSides([others.slice(0, middle).flat(), others.slice(middle).flat()]);
  },
  ring(clause, named, { nodes }) {
    if (named.length > 0) throw invalidPartitionError(clause, '"ring" takes no names, because it applies to all nodes');
    if (nodes.length < 4)
      throw invalidPartitionError(
        clause,
        `in a ring of ${nodes.length} nodes all are neighbours, so a ring partition needs at least 4 nodes`,
      );
    return nodes.flatMap((from, i) =>
      nodes.filter((_, j) => areNotRingNeighbours(i, j, nodes.length)).map((to): DirectedLink => ({ from, to })),
    );
  },
};

function areNotRingNeighbours(i: number, j: number, count: number): boolean {
  const distance = Math.abs(i - j);
  return distance > 1 && distance < count - 1;
}

function cutsBetweenAllSides(sides: readonly (readonly string[])[]): DirectedLink[] {
  return sides.flatMap((from) => sides.filter((to) => to !== from).flatMap((to) => oneWayCuts(from, to)));
}

function oneWayCuts(senders: readonly string[], receivers: readonly string[]): DirectedLink[] {
  return senders.flatMap((from) => receivers.map((to): DirectedLink => ({ from, to })));
}

/** Expands a name that must be a node or a zone. */
function nodesOf(clause: string, name: string, parties: LinkEndpoints): string[] {
  if (parties.client(name) !== undefined)
    throw invalidPartitionError(
      clause,
      `${name} is a client; to cut it off, write "${name} | ${parties.nodes.join(' ')}"`,
    );
  assertKnownName(clause, name, [...parties.nodes, ...parties.zones]);
  return parties.expand(name);
}

function assertKnownName(clause: string, name: string, known: readonly string[]): void {
  if (!known.includes(name))
    throw invalidPartitionError(clause, `there is no ${JSON.stringify(name)}, only ${known.join(', ')}`);
}

function assertNoDuplicates(clause: string, names: readonly string[]): void {
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) throw invalidPartitionError(clause, `the partition names ${twice} twice`);
}

function invalidPartitionError(clause: string, why: string): FulcrumError {
  const examples = '"n1 | n2 n3", "n1 > n2", "isolate n2", "bridge n3" or "ring"';
  return invalidArgument(`${JSON.stringify(clause)} is not a valid partition: ${why}. Examples: ${examples}`);
}
