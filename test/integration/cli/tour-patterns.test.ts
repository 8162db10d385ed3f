/** Runs each pattern of `fulcrum tour`, and checks the contrast that it shows by counts, which hold at any speed. */
import test, { type ExecutionContext } from 'ava';
import { PATTERNS } from '../../../src/bin/tour/patterns.js';
import type { PatternStep } from '../../../src/bin/tour/pattern.js';
import { README } from '../../docs/readme.js';
import { cliIn, workFolder } from './run-cli.js';

/** The figures of each fact of each step. */
type Figures = Readonly<Record<string, unknown>>[][];

const CONTRASTS: Readonly<Record<string, (t: ExecutionContext, steps: Figures) => void>> = {
  'token-bucket'(t, [unlimited, limited]) {
    t.like(unlimited, [{ served: 200, throttled: 0 }, { served: 10 }]);
    t.like(limited![1], { served: 10, throttled: 0 });
    const { served, throttled, ms } = limited![0] as Record<'served' | 'throttled' | 'ms', number>;
    t.true(served >= 20 && served <= 20 + Math.ceil((10 * ms) / 1_000));
    t.true(throttled > 0);
  },
  pagination(t, steps) {
    const exact = { repeated: 0, skipped: 0 };
    t.deepEqual(steps, [
      [
        { repeated: 3, skipped: 0 },
        { repeated: 0, skipped: 2 },
      ],
      [exact, exact],
    ]);
  },
  'load-balancing'(t, steps) {
    const [none, l4, l7] = steps.map((facts) => facts.at(-1));
    t.like(none, { n1: 300, n2: 0, n3: 0 });
    // On a busy machine, the balancer can skip a node that is briefly not ready.
    t.true([80, 90].includes(Number(l4!.busiestPercent)));
    t.true(Number(l7!.busiestPercent) < 80);
  },
  'circuit-breaker'(t, [without, withBreaker]) {
    t.deepEqual(without, [{ waited: 100 }, {}]);
    const [slow, opened, fast, , closed] = withBreaker!;
    t.true(Number(fast!.refused) > 0);
    t.is(Number(slow!.waited) + Number(fast!.refused), 100);
    t.regex(String(opened!.path), /^closed → open/);
    t.regex(String(closed!.path), /half-open → closed$/);
  },
  cap(t, steps) {
    t.like(steps, [
      [{ accepted: false, code: 'UNAVAILABLE' }, { accepted: true }, { answers: 1, disagree: false }],
      [{ accepted: true }, { accepted: true }, { answers: 2, disagree: true }],
    ]);
    t.true(Number(steps[2]![0]!.lost) > 0);
  },
  pacelc(t, [consistent, fast]) {
    t.true(Number(consistent![0]!.readMs) >= 190, 'a consistent read waits for another zone');
    t.is(consistent![1]!.stale, 0);
    t.true(Number(fast![1]!.stale) > 0);
  },
  'idempotent-post'(t, steps) {
    t.deepEqual(steps, [
      [{ status: null }, { status: 201, replayed: false }, { orders: 2 }],
      [{ status: null }, { status: 201, replayed: true }, { orders: 1 }],
    ]);
  },
  'edge-caching'(t, steps) {
    t.like(steps, [
      [{ forwarded: 30 }, { stale: false }],
      [{ forwarded: 1 }, { stale: true }],
    ]);
  },
};

// test/docs/links.test.ts checks that the README's links resolve.
test("the README's table has each of the eight patterns, with its command and its section of the manual", (t) => {
  const rows = README.matchAll(/^\| (.+?) +\| `npx fulcrum tour (\S+)` +\| \[.+\]\((.+)\) +\|$/gm);
  t.deepEqual(
    Array.from(rows, (row) => row.slice(1)),
    PATTERNS.map(({ title, name, manual }) => [title, name, manual]),
  );
  t.is(PATTERNS.length, 8);
});

test('an unknown pattern is a usage error that lists the patterns', async (t) => {
  const { code, err } = await cliIn(await workFolder(t))('tour', 'breaker');
  t.is(code, 2);
  for (const { name } of PATTERNS) t.true(err.includes(name), err);
});

for (const { name, manual } of PATTERNS) {
  test.serial(`tour ${name} shows its contrast`, async (t) => {
    const { code, out, err } = await cliIn(await workFolder(t))('tour', name, '--json');
    t.is(code, 0, out + err);
    const report = JSON.parse(out) as { steps: PatternStep[] };
    t.like(report, { pattern: name, manual });
    const figures = report.steps.map(({ facts }) => facts.map((fact) => fact.figures));
    t.teardown(() => {
      if (!t.passed) t.log(out);
    });
    CONTRASTS[name]!(t, figures);
  });
}
