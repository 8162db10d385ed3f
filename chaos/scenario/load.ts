/** Loads built-in and user-written scenario files. */
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readText } from '../../src/adapters/disk/text-files.js';
import { invalidArgument, messageOf } from '../../src/core/errors.js';
import { parseScenario } from './parse.js';
import type { Scenario } from './scenario.js';

/** The directory of the built-in scenarios, relative to the compiled file. */
const SCENARIOS_FOLDER = fileURLToPath(new URL('../../../chaos/scenarios/', import.meta.url));
const SCENARIO_EXTENSION = '.scenario';

/** Returns the built-in scenarios, sorted by name. */
export async function shippedScenarios(): Promise<Required<Scenario>[]> {
  const files = (await readdir(SCENARIOS_FOLDER)).filter((file) => file.endsWith(SCENARIO_EXTENSION)).sort();
  return Promise.all(files.map((file) => readScenario(join(SCENARIOS_FOLDER, file))));
}

/**
 * Loads a built-in scenario by name, or a file by path (which must contain `/` or end in `.scenario`).
 *
 * @throws INVALID_ARGUMENT if the scenario is unknown, unreadable or malformed.
 */
export async function findScenario(nameOrPath: string): Promise<Required<Scenario>> {
  if (nameOrPath.includes('/') || nameOrPath.endsWith(SCENARIO_EXTENSION)) return readScenario(nameOrPath);
  const shipped = await shippedScenarios();
  const found = shipped.find(({ name }) => name === nameOrPath);
  if (found !== undefined) return found;
  const known = shipped.map(({ name }) => name).join(', ');
  throw invalidArgument(
    `There is no scenario ${JSON.stringify(nameOrPath)}. Give the path of a scenario file, or one of: ${known}.`,
  );
}

async function readScenario(path: string): Promise<Required<Scenario>> {
  let text: string;
  try {
    text = await readText(path);
  } catch (cause) {
    const reason = messageOf(cause);
    throw invalidArgument(`The scenario cannot be read: ${reason}`, cause);
  }
  return parseScenario(basename(path, SCENARIO_EXTENSION), text, path);
}
