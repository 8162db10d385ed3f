/** Plants one bug in an in-memory copy of the compiled code and runs the simulation against it. */
import { register } from 'node:module';
import type * as Catch from './detect-mutant.js';
import { withoutAssertions, type Mutant } from './mutant.js';
import { plantedUrl } from './planted-imports.js';

register('./planted-imports.js', import.meta.url);

/**
 * Returns the scenarios and the seed in which the simulation's own checks caught the mutant. If a node's assertion
 * stopped a run first, the search is repeated without the assertions. Throws if a patch does not match.
 */
export async function runMutant(mutant: Mutant | undefined, effort: Catch.SearchLimits): Promise<Catch.Caught> {
  const caught = await runPlanted(mutant, effort);
  if (mutant === undefined || caught.assertions.length === 0) return caught;
  return { ...(await runPlanted(withoutAssertions(mutant), effort)), assertions: caught.assertions };
}

/** Runs the search once, with exactly the mutant's patches. */
export async function runPlanted(mutant: Mutant | undefined, effort: Catch.SearchLimits): Promise<Catch.Caught> {
  const planted = plantedUrl(new URL('./detect-mutant.js', import.meta.url), mutant?.name);
  const { look } = (await import(planted)) as typeof Catch;
  return look(effort);
}
