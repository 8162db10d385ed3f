/**
 * Chooses what a collection stores. Every read passes the stored value to the schema, so the stored value must be an
 * input whose output is the value that was written. A schema cannot be inspected or inverted, so each candidate is
 * tested by running the schema on it.
 */
import { formatIssues, issuesOf, nameOf, refuseForSchema, throwInvalidNewValue } from './schema-errors.js';
import type { SchemaResult } from './standard-schema.js';
import type { UnchangedParts } from './unchanged-parts.js';
import {
  ABSENT,
  editsCovering,
  isObject,
  type Difference,
  type Edit,
  type Path,
  type ValueDiff,
} from './value-diff.js';

/** Yields values for the schema to validate, so that one function serves synchronous and asynchronous schemas. */
export type SchemaRuns<T> = Generator<unknown, T, SchemaResult<unknown>>;

/** The runs spent on fields whose role no validation result shows. Fields that are left stay as the caller gave them. */
const TRIAL_RUNS_MAX = 100;

export interface StoredForm {
  readonly stored: unknown;
  /** The parts in which `stored` differs from the schema's output. */
  readonly reverted: readonly Difference[];
}

/**
 * Returns the form closest to `output` that reads back as `output`. It has defaults filled in and unknown fields
 * removed, and has the caller's input wherever the schema would reject or change its own output.
 */
export function* findStoredForm(
  diff: ValueDiff,
  key: string,
  output: unknown,
  differences: readonly Difference[],
): SchemaRuns<StoredForm> {
  const reverted = new Set(differences.filter(({ changedTo }) => !diff.isStorable(changedTo)));
  const doubtful: Difference[] = [];
  for (;;) {
    const stored = diff.edited(output, [...reverted]);
    const mismatch = yield* readBack(diff, stored, output);
    if (mismatch === undefined) break;
    const rest = differences.filter((part) => !reverted.has(part));
    // The client refuses a value that cannot be stored at all, and names the cause.
    if (rest.length === 0)
      return mismatch.problem === undefined ? { stored, reverted: [] } : refuseForSchema(key, mismatch.problem);
    const blamed = editsCovering(rest, mismatch.paths);
    for (const part of blamed.length > 0 ? blamed : likeliestCauses(rest)) {
      reverted.add(part);
      if (blamed.length === 0 || part.value === ABSENT) doubtful.push(part);
    }
  }
  const revertedExcept = (parts: readonly Difference[]): Difference[] => [...reverted.difference(new Set(parts))];
  const build = (parts: readonly Difference[]): unknown => diff.edited(output, revertedExcept(parts));
  const needless = yield* harmlessEdits(diff, doubtful, build, output, TRIAL_RUNS_MAX);
  return { stored: build(needless), reverted: revertedExcept(needless) };
}

/** Converted fields come first, then removed ones. Added ones come last, because a generated default must be stored. */
function likeliestCauses(parts: readonly Difference[]): readonly Difference[] {
  const rank = ({ value, changedTo }: Difference): number => (value === ABSENT ? 2 : Number(changedTo === ABSENT));
  const byRank = Map.groupBy(parts, rank);
  return byRank.get(Math.min(...byRank.keys()))!;
}

/** Finds by bisection the edits that leave the schema's output unchanged. Fields of one name are tested together. */
export function* harmlessEdits<E extends Edit>(
  diff: ValueDiff,
  edits: readonly E[],
  build: (edits: readonly E[]) => unknown,
  output: unknown,
  runsMax = Infinity,
): SchemaRuns<E[]> {
  const groups = [...Map.groupBy(edits, ({ path }) => path.findLast((part) => typeof part === 'string')).values()];
  const pending = groups.length > 0 ? [groups] : [];
  let harmless: E[] = [];
  for (let runs = 0; pending.length > 0 && runs < runsMax; runs += 1) {
    const tested = pending.pop()!;
    const candidate = [...harmless, ...tested.flat()];
    const half = tested.length >> 1;
    if ((yield* readBack(diff, build(candidate), output)) === undefined) harmless = candidate;
    else if (half > 0) pending.push(tested.slice(half), tested.slice(0, half));
  }
  return harmless;
}

interface RestoredInput {
  readonly input: unknown;
  readonly output: unknown;
  /** Whether the schema needs stored fields that its output lacks. */
  readonly usesHidden: boolean;
}

/**
 * Turns a changed read into an input of the schema. An unchanged part takes its stored form where the schema would
 * reject it or convert it a second time.
 */
export function* restoreInput(
  diff: ValueDiff,
  key: string,
  given: unknown,
  parts: UnchangedParts,
  isChanged: (path: Path) => boolean,
): SchemaRuns<RestoredInput> {
  const alteredPaths = (result: SchemaResult<unknown>): Path[] =>
    result.issues === undefined
      ? diff
          .differences(given, result.value)
          .flatMap(({ path, value }) => (value === ABSENT || isChanged(path) ? [] : [path]))
      : issuesOf(result.issues).map(({ path }) => path);
  const restored = new Set<Edit>();
  let [input, result, altered]: [unknown, SchemaResult<unknown>, Path[]] = [given, { value: given }, []];
  for (let size = -1; restored.size > size;) {
    size = restored.size;
    input = diff.edited(given, [...restored]);
    result = yield input;
    altered = alteredPaths(result);
    for (const edit of editsCovering(parts.converted, altered)) restored.add(edit);
  }
  const edits = [...parts.converted, ...parts.hidden.filter(({ path }) => !isChanged(path))];
  if (altered.length > 0 && edits.length > restored.size) {
    // The schema renames fields, or reports an issue for a whole object. A computed field differs in either input.
    const patched = diff.edited(given, edits);
    const second = yield patched;
    if (second.issues !== undefined) result = result.issues === undefined ? result : second;
    else if (result.issues !== undefined || alteredPaths(second).length < altered.length)
      return { input: patched, output: second.value, usesHidden: parts.hidden.length > 0 };
  }
  if (result.issues !== undefined) throwInvalidNewValue(key, result.issues);
  return { input, output: result.value, usesHidden: false };
}

interface Mismatch {
  readonly paths: readonly Path[];
  /** Undefined if the value cannot be stored. */
  readonly problem?: string;
}

/** Returns how a read of `stored` would differ from `output`, or undefined if it would not. */
function* readBack(diff: ValueDiff, stored: unknown, output: unknown): SchemaRuns<Mismatch | undefined> {
  const decoded = diff.roundTrip(stored);
  if (decoded === ABSENT) return { paths: [] };
  const result = yield decoded;
  if (result.issues !== undefined) {
    const issues = issuesOf(result.issues);
    const problem =
      `the schema would refuse it when it is read (${formatIssues(issues)}). A class instance is stored as plain ` +
      'data, so let the schema accept that data and convert it';
    return { paths: issues.map(({ path }) => path), problem };
  }
  const paths = diff.differences(output, result.value).map(({ path }) => path);
  return paths.length === 0 ? undefined : { paths, problem: unstableProblem(paths[0]!) };
}

/**
 * Refuses a time that the schema adds but does not accept as input. It may be today's date, which a second run of the
 * schema would not show. If the schema needs fields that its output lacks, it may have computed the time from those.
 */
export function refuseUnstoredTime(key: string, reverted: readonly Difference[]): void {
  if (reverted.some(({ changedTo }) => changedTo === ABSENT)) return;
  const time = reverted.find(
    ({ value, changedTo }) => (value === ABSENT || value === undefined) && isObject(changedTo) && isTime(changedTo),
  );
  if (time !== undefined) refuseForSchema(key, unstableProblem(time.path));
}

/** Recognizes Date, Temporal and the classes of date libraries by their JSON form. */
function isTime(value: { toJSON?: () => unknown }): boolean {
  return typeof value.toJSON === 'function' && /^\d{4}-\d\d/.test(String(value.toJSON()));
}

function unstableProblem(path: Path): string {
  return (
    `${nameOf(path)} could differ on each read, because the schema generates it and does not accept it back unchanged. ` +
    'Set it in the value, or generate it in a default whose result the schema accepts as input'
  );
}
