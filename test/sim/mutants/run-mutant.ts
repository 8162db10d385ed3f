/** Plants one bug in the loaded code and runs the simulation against it. */
import { registerHooks } from 'node:module';
import type * as Catch from './detect-mutant.js';
import { withoutAssertions, type Mutant } from './mutant.js';
import { load, type RedefinableModule } from './redefinable-modules.js';
import { redefinitionsOf } from './redefinitions.js';

registerHooks({ load });
// A static import would load the sources before the hook is registered.
const { look } = await import('./detect-mutant.js');

/**
 * Returns the scenarios and the seed in which the simulation's own checks caught the mutant. If a node's assertion
 * stopped a run first, the search is repeated without the assertions. Throws if a patch does not match.
 */
export async function runMutant(mutant: Mutant | undefined, effort: Catch.SearchLimits): Promise<Catch.Caught> {
  const caught = await runPlanted(mutant, effort);
  if (mutant === undefined || caught.assertions.length === 0) return caught;
  return { ...(await runPlanted(withoutAssertions(mutant), effort)), assertions: caught.assertions };
}

/**
 * Runs the search once, with exactly the mutant's patches. A module-level constant keeps what it took from the original
 * code, so a bug that acts only through such a constant is not caught.
 */
export async function runPlanted(mutant: Mutant | undefined, effort: Catch.SearchLimits): Promise<Catch.Caught> {
  const redefinitions = mutant === undefined ? [] : redefinitionsOf(mutant);
  const modules = await Promise.all(
    redefinitions.map(({ moduleUrl }) => import(moduleUrl) as Promise<RedefinableModule>),
  );
  // Nothing below may await, or a concurrent test would run with this bug.
  const undoSteps: (() => void)[] = [];
  try {
    for (const [at, { name, source }] of redefinitions.entries()) undoSteps.push(modules[at]!.$redefine(name, source));
    return look(effort);
  } finally {
    for (const undo of undoSteps.reverse()) undo();
  }
}
