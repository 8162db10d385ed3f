/** Panel that shows the result of the live linearizability check. */
import type { CanaryVerdict, ConsoleView } from '../api.js';
import { byId, el } from './dom.js';
import { plural } from './format.js';

const CLAIMED_VERDICT_TEXTS: Readonly<Record<CanaryVerdict, readonly [mark: string, text: string]>> = {
  valid: ['✓', 'All operations reported as linearizable passed the check.'],
  invalid: ['✕', 'An operation reported as linearizable failed the check. This is a bug.'],
  undecided: ['?', 'The linearizability check timed out.'],
  idle: ['–', 'No recent operation was reported as linearizable.'],
};
const FULL_HISTORY_VERDICT_TEXTS: Readonly<Record<CanaryVerdict, string>> = {
  valid: 'The full history is linearizable.',
  invalid: 'The full history, including weaker guarantees, is not linearizable.',
  undecided: 'The check of the full history was inconclusive.',
  idle: 'No responses yet.',
};

export class CanaryPanel {
  readonly #root = byId('canary');

  show({ canary, load }: ConsoleView): void {
    // A violation stays visible after the check has stopped.
    if (!load.running && canary.claims !== 'invalid') {
      return this.#root.replaceChildren(
        el('p', { class: 'hint' }, 'The check writes a key, so it runs only with the demo load.'),
      );
    }
    const { claims, plain, operations, vouched, mayDiverge, failed, seconds, explanation } = canary;
    const warned = mayDiverge > 0 ? ` (${mayDiverge} of them may diverge)` : '';
    const [mark, text] = CLAIMED_VERDICT_TEXTS[claims];
    this.#root.replaceChildren(
      el('p', { class: `verdict ${claims}` }, el('i', { 'aria-hidden': 'true' }, mark), text),
      el('p', { class: plain === 'invalid' ? 'weak' : '' }, FULL_HISTORY_VERDICT_TEXTS[plain]),
      el(
        'p',
        { class: 'hint' },
        `${plural(operations, 'operation')} in ${seconds} s, ${vouched} claimed linearizable${warned}, ${failed} failed`,
      ),
      ...(explanation === undefined ? [] : [el('p', { class: 'hint mono' }, explanation)]),
    );
  }
}
