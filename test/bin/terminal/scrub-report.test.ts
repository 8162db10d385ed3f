/** The results of `admin.scrub`, and the text of `fulcrum scrub` and `fulcrum status` about damage. */
import test from 'ava';
import { damageLines } from '../../../src/bin/terminal/damage-lines.js';
import type { Style } from '../../../src/bin/terminal/output.js';
import { percentScrubbed, scrubDocument, scrubLines } from '../../../src/bin/terminal/scrub-report.js';
import { NO_SCRUB_COUNTS, type ScrubStep } from '../../../src/core/live/damage-stats.js';
import { cluster } from '../../client/fake-admin.js';

const same = (text: string): string => text;
const PLAIN: Style = { bold: same, dim: same, good: same, warning: same, bad: same };
const DONE: ScrubStep = {
  ...NO_SCRUB_COUNTS,
  phase: 'done',
  recordsTotal: 0,
  left: 0,
  unrepairedKeys: [],
  needsRecovery: false,
  reason: '',
};

/** Scrubs three fake nodes. `second` is the last step of n2, which is down without one. */
async function scrubbed(second: Partial<ScrubStep> | undefined) {
  const { admin, of } = cluster();
  for (const id of ['n1', 'n2', 'n3']) of(id).scrubSteps = [id === 'n2' ? { ...DONE, ...second } : DONE];
  of('n2').down = second === undefined;
  const document = scrubDocument(await admin.scrub());
  return { result: document.result, text: scrubLines(document, PLAIN).join('\n') };
}

test('the result is intact only if every node has ended its scrub with nothing left', async (t) => {
  const cases: readonly (readonly [Partial<ScrubStep> | undefined, string, RegExp])[] = [
    [{}, 'intact', /No damage was found\.$/],
    [{ damaged: 2, repaired: 2 }, 'intact', /All damage was repaired/],
    [undefined, 'incomplete', /n2 was not completely scrubbed: it is down or does not answer\. gone$/],
    [{ phase: 'failed', reason: 'the node is stopping' }, 'incomplete', /n2 was not .*: the node is stopping$/],
    [
      { phase: 'failed', reason: 'a is wrong', needsRecovery: true },
      'damaged',
      /recovery: a is wrong\. The node stops/,
    ],
    [{ left: 3, unrepairedKeys: ['a', 'b\u001b[2J\n'] }, 'damaged', /\n {2}a\n {2}"b\\u001b\[2J\\n"\nNot listed: 1\./],
  ];
  for (const [second, expected, pattern] of cases) {
    const { result, text } = await scrubbed(second);
    t.deepEqual<string, string>(result, expected, text);
    t.regex(text, pattern);
  }
});

test('only the named nodes are scrubbed, and none if a name is wrong', async (t) => {
  const { admin, of } = cluster();
  await t.throwsAsync(admin.scrub({ nodes: ['n1', 'n9'] }), { code: 'INVALID_ARGUMENT', message: /no node "n9"/ });
  await t.throwsAsync(admin.scrub({ nodes: [] }), { code: 'INVALID_ARGUMENT' });
  await t.throwsAsync(admin.scrub({ node: 'n1' } as object), { message: /did you mean nodes/ });
  of('n2').scrubSteps = [{ ...DONE, phase: 'reading', files: 2, filesTotal: 2, records: 5, recordsTotal: 10 }, DONE];
  const percents: number[] = [];
  const onProgress = (nodes: Parameters<typeof percentScrubbed>[0]): number => percents.push(percentScrubbed(nodes));
  t.deepEqual(await admin.scrub({ nodes: ['n2', 'n2'], onProgress }), [{ id: 'n2', step: DONE, problem: undefined }]);
  t.deepEqual(percents, [55, 100]);
  t.deepEqual([of('n1').timesAsked, of('n2').timesAsked], [0, 1]);
});

test('status mentions only the nodes that have had damage', (t) => {
  const none = { found: 0, repaired: 0, reverted: 0, left: 0, fetchedBytes: 0 };
  const scrub = { isRunning: true, completedAtMs: 0, ageMs: 0, needsRecovery: false };
  const nodes = [
    { id: 'old' },
    { id: 'n1', damage: none, scrub },
    { id: 'n2', damage: { ...none, found: 2, repaired: 2, reverted: 1 }, scrub },
    { id: 'n3', damage: { ...none, found: 2, repaired: 1, left: 1 }, scrub },
  ];
  t.deepEqual(damageLines(nodes, PLAIN), [
    'n2: damaged records since its start: 2 found, 2 repaired (1 with an older value; the log names the keys), 0 left. Check the disk.',
    'n3: damaged records since its start: 2 found, 1 repaired, 1 left. List them with: npx fulcrum scrub n3',
  ]);
});
