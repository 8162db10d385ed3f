/** Plants one bug in an in-memory copy of the compiled code and runs the simulation against it. */
import { register } from 'node:module';
import type * as Catch from './detect-mutant.js';
import type { Mutant } from './mutant.js';
import { plantedUrl } from './planted-imports.js';

register('./planted-imports.js', import.meta.url);

/** Returns the scenarios and the seed that caught the mutant. Throws if a patch does not match. */
export async function runMutant(mutant: Mutant | undefined, effort: Catch.SearchLimits): Promise<Catch.Caught> {
  const planted = plantedUrl(new URL('./detect-mutant.js', import.meta.url), mutant?.name);
  const { look } = (await import(planted)) as typeof Catch;
  return look(effort);
}
