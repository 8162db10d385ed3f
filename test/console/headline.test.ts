import test from 'ava';
import { latencyCell, markAsEstimate, NO_FIGURE, shareCell } from '../../src/console/figures/cells.js';
import { headlineOf } from '../../src/console/figures/headline.js';
import type { RowFigures } from '../../src/console/level-table-types.js';
import { LEVELS } from '../../src/core/level.js';
import { fc } from '../property-testing.js';

interface Calls {
  readonly succeeded: number;
  readonly failed: number;
  readonly isEstimate?: boolean;
}

const NAMES = [...LEVELS, 'commits', 'snapshots'] as const;

function rowOf({ succeeded, failed, isEstimate }: Calls): RowFigures {
  const success = shareCell(succeeded, succeeded + failed, '');
  return {
    rate: '',
    readLatency: latencyCell(succeeded > 0 ? { p50Ms: 2 } : {}) ?? NO_FIGURE,
    writeLatency: NO_FIGURE,
    stale: NO_FIGURE,
    success: (isEstimate === true ? markAsEstimate(success) : success) ?? NO_FIGURE,
    linearizable: NO_FIGURE,
  };
}

/** Takes the calls of each row, in the order of `NAMES`. */
function headlineFor(calls: readonly Calls[]): string {
  const rows = calls.map(rowOf);
  const levels = LEVELS.map((level, index) => ({ level, ...rows[index]! }));
  const transactions = (['commits', 'snapshots'] as const)
    .map((name) => ({ name, ...rows[NAMES.indexOf(name)] }))
    .filter((row): row is typeof row & RowFigures => row.success?.value !== undefined);
  return headlineOf([{ nodes: ['n1', 'n2'], name: 'n1 n2', levels, transactions }], 'node');
}

test('with a node down, the headline says that calls at ALL fail', (t) => {
  const served = { succeeded: 9, failed: 0 };
  t.is(
    headlineFor([served, served, { succeeded: 0, failed: 9 }]),
    'Calls at ALL are failing. Calls that succeed: 100 % at ONE, 100 % at QUORUM, 0 % at ALL.',
  );
});

test('the headline names exactly the rows with failed calls, and compares latency only if there are none', async (t) => {
  const counts = { succeeded: fc.constantFrom(0, 1, 100_000), failed: fc.constantFrom(0, 0, 0, 1, 50) };
  const [level, transaction] = [fc.record({ ...counts, isEstimate: fc.boolean() }), fc.record(counts)];
  await fc.assert(
    fc.property(fc.tuple(level, level, level, transaction, transaction), async (calls: readonly Calls[]) => {
      const headline = headlineFor(calls);
      const failing = NAMES.filter((_, index) => calls[index]!.failed > 0 && calls[index]!.isEstimate !== true);
      const subject = /^([^.]*) are failing\./.exec(headline)?.[1] ?? '';
      t.deepEqual(
        NAMES.filter((name) => new RegExp(`\\b${name}\\b`, 'i').test(subject)),
        failing,
        headline,
      );
      t.is(headline.includes(' ms'), failing.length === 0 && calls[0]!.succeeded > 0, headline);
    }),
  );
});
