/** Converts between the text of a cluster file and its topology. */
import { CLUSTER_SCHEMA } from '../../core/cluster-file/schema.js';
import { parseTopology, topologyProblems, type Topology } from '../../core/cluster-file/topology.js';
import { withoutComments, withComments } from '../../core/cluster-file/comments.js';
import { invalidArgument, type FulcrumError } from '../../core/errors.js';
import { JsonProblem, readJson, type JsonDocument } from './json-document.js';

/** Parses the text of the cluster file named `source`. Throws INVALID_ARGUMENT listing every line to fix. */
export function parseClusterFile(text: string, source: string): Topology {
  const document = parseDocument(text, source);
  const problems = topologyProblems(document.value);
  const lines = problems.map(({ path, text: problem }) => `line ${document.lineOf(path)}: ${problem}`);
  if (lines.length > 0) throw invalidClusterFileError(source, lines);
  return parseTopology(withoutComments(document.value, CLUSTER_SCHEMA));
}

/** Returns the text of a cluster file, keeping the comments of the text that it replaces. */
export function formatTopology(topology: Topology, previousText = '{}'): string {
  let previous: unknown;
  try {
    previous = readJson(previousText).value;
  } catch (error) {
    // A file that is not JSON has no fields to keep.
    if (!(error instanceof JsonProblem)) throw error;
  }
  return `${JSON.stringify(withComments(topology, previous, CLUSTER_SCHEMA), null, 2)}\n`;
}

function parseDocument(text: string, source: string): JsonDocument {
  try {
    return readJson(text);
  } catch (error) {
    if (!(error instanceof JsonProblem)) throw error;
    throw invalidClusterFileError(source, [`line ${error.line}: ${error.message}`], error);
  }
}

/** The maximum number of problems listed in one error. */
const PROBLEMS_MAX = 10;

function invalidClusterFileError(source: string, lines: readonly string[], cause?: unknown): FulcrumError {
  const more = lines.length > PROBLEMS_MAX ? [`and ${lines.length - PROBLEMS_MAX} more`] : [];
  const list = [...lines.slice(0, PROBLEMS_MAX), ...more].map((line) => `\n  ${line}`).join('');
  const advice =
    '"npx fulcrum init HOST HOST HOST" writes such a file, and docs/operations/cluster-file.md describes it.';
  return invalidArgument(`${source} is not a usable cluster file:${list}\n${advice}`, cause);
}
