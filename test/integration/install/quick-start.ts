/** The first steps of a new user, which must work after an installation from source. */
import type { ExecutionContext } from 'ava';
import { codeBlocks } from '../../docs/code-blocks.js';
import { withoutTypes } from '../../docs/programs.js';
import { asScript, HARNESS_PROGRAM } from './programs.js';
import type { Project } from './project.js';

/** Runs put, get, both kinds of test cluster and the README's programs in a project that has run `fulcrum up`. */
export async function checkQuickStart(t: ExecutionContext, project: Project): Promise<void> {
  await project.npx('fulcrum', 'put', 'greeting', 'hello');
  t.regex(await project.npx('fulcrum', 'get', 'greeting'), /hello/);

  await project.write('harness.mjs', asScript(HARNESS_PROGRAM));
  t.deepEqual(JSON.parse(await project.node('harness.mjs')), HARNESS_PROGRAM.expected);

  const examples = codeBlocks().filter(
    ({ location, language }) => location.startsWith('README.md') && /^[jt]s$/.test(language),
  );
  t.not(examples.length, 0);
  for (const { location, text } of examples) {
    await project.write('example.mjs', withoutTypes(text));
    await t.notThrowsAsync(project.node('example.mjs'), location);
  }
}
