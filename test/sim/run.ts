/** `npm run sim`: runs deterministic cluster simulations from consecutive seeds. */
import { parseArgs } from 'node:util';
import { drawClockPlan, drawMemberPlan, drawPlan, type SchedulerKind } from './plan/draw-plan.js';
import { withDamage } from './plan/draw-damage-plan.js';
import { withFullDisks } from './plan/draw-full-disk-plan.js';
import { drawScanPlan } from './plan/draw-scan-plan.js';
import { withMixedLevels } from './plan/mixed-levels.js';
import { reportFailure, replay } from './checkers/report.js';
import { runPlan } from './run-plan.js';
import { drawZonePlan } from './plan/draw-zone-plan.js';
import { withTransactions } from './transactions/draw-transaction-plan.js';

const HELP = `Simulates a cluster under random faults, one run per seed, until an invariant is violated or a limit is reached.

Options:
  --seed N          first seed (default: 1)
  --seeds N         stop after N seeds (default: 1000000)
  --seconds N       stop after N seconds (default: 60)
  --operations N    stop after N client operations (default: no limit)
  --scheduler NAME  timing or micro-step (default: chosen by the seed)
  --members         add or remove nodes in every run; count a run's operations only if
                    the membership changed while its clients were running
  --scans           concentrate on scans: more keys, many deletes and synchronized clocks
  --clocks          give a minority of the nodes wrong clocks in every run, and every put a TTL
  --zones           adopt or change zones in every run, with zone outages
  --transactions    run transactions and snapshots; can be combined with --members or --zones
  --damage          damage stored records; can be combined with every other option
  --full-disks      fill disks; can be combined with every other option
  --competing       turn write forwarding off in every run, so that coordinators compete;
                    can be combined with every other option
  --replay          run one seed and print its transcript, shrinking the run first if it fails
  --whole           with --replay, do not shrink the run

Examples:
  npm run sim -- --seconds 300 --members
  npm run sim -- --seed 47003675 --replay

Exits with code 1 if an invariant is violated.`;

const PROGRESS_EVERY_MS = 2_000;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1000000' },
    operations: { type: 'string' },
    seconds: { type: 'string', default: '60' },
    seed: { type: 'string', default: '1' },
    scheduler: { type: 'string' },
    members: { type: 'boolean', default: false },
    scans: { type: 'boolean', default: false },
    clocks: { type: 'boolean', default: false },
    zones: { type: 'boolean', default: false },
    transactions: { type: 'boolean', default: false },
    damage: { type: 'boolean', default: false },
    'full-disks': { type: 'boolean', default: false },
    competing: { type: 'boolean', default: false },
    replay: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
    whole: { type: 'boolean', default: false },
  },
});
const first = number('seed', values.seed);
const scheduler = schedulerOf(values.scheduler);
if (values.zones && values.scans) throw new Error('--zones cannot be combined with --scans');
if (values.clocks && (values.zones || values.scans || values.members))
  throw new Error('--clocks cannot be combined with --zones, --scans or --members');
const drawStatic = values.clocks ? drawClockPlan : drawPlan;
const drawUsual = values.zones ? drawZonePlan : values.members ? drawMemberPlan : drawStatic;
const drawFaults: typeof drawPlan = values.scans ? (seed, kind) => drawScanPlan(seed, kind, values.members) : drawUsual;
const drawWork: typeof drawPlan = values.transactions ? (...args) => withTransactions(drawFaults(...args)) : drawFaults;
const drawLevels: typeof drawPlan = (...args) => withMixedLevels(drawWork(...args));
const drawData: typeof drawPlan = values.damage ? (...args) => withDamage(drawLevels(...args)) : drawLevels;
const drawDisks: typeof drawPlan = values['full-disks'] ? (...args) => withFullDisks(drawData(...args)) : drawData;
const draw: typeof drawPlan = values.competing
  ? (...args) => ({ ...drawDisks(...args), forwardsWrites: false })
  : drawDisks;
const flags = [
  ...(values.competing ? ['--competing'] : []),
  ...(values['full-disks'] ? ['--full-disks'] : []),
  ...(values.damage ? ['--damage'] : []),
  ...(values.transactions ? ['--transactions'] : []),
  ...(scheduler === undefined ? [] : ['--scheduler', scheduler]),
  ...(values.members ? ['--members'] : []),
  ...(values.clocks ? ['--clocks'] : []),
  ...(values.zones ? ['--zones'] : []),
  ...(values.scans ? ['--scans'] : []),
];
const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

if (values.help) print(HELP);
else if (values.replay) process.exitCode = replay(draw(first, scheduler), flags, values.whole, print) ? 0 : 1;
else process.exitCode = explore() ? 0 : 1;

function explore(): boolean {
  const started = performance.now();
  const endsAt = started + number('seconds', values.seconds) * 1_000;
  const last = first + number('seeds', values.seeds);
  const wanted = values.operations === undefined ? Infinity : number('operations', values.operations);
  const counted = values.members ? 'checked in runs with membership changes' : 'checked';
  let operations = 0;
  let steps = 0;
  let nextProgress = started + PROGRESS_EVERY_MS;
  const progress = (seeds: number): string => {
    const seconds = (performance.now() - started) / 1_000;
    return `${seeds} seeds (${(seeds / seconds).toFixed(0)}/s), ${operations} operations ${counted}, ${steps} steps, ${seconds.toFixed(0)} s`;
  };
  let seed = first;
  for (; seed < last && operations < wanted && performance.now() < endsAt; seed += 1) {
    const plan = draw(seed, scheduler);
    const result = runPlan(plan);
    if (!values.members || result.memberSteps > 0) operations += result.operations;
    steps += result.steps;
    if (result.violation !== undefined) {
      print(progress(seed - first + 1));
      reportFailure(plan, result.violation, flags, print);
      return false;
    }
    if (performance.now() < nextProgress) continue;
    nextProgress += PROGRESS_EVERY_MS;
    print(progress(seed - first + 1));
  }
  print(`${progress(seed - first)}: no invariant was broken`);
  return true;
}

function number(name: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0) throw new Error(`--${name} must be a number, not ${text}`);
  return value;
}

function schedulerOf(text: string | undefined): SchedulerKind | undefined {
  if (text === undefined || text === 'timing' || text === 'micro-step') return text;
  throw new Error(`--scheduler must be timing or micro-step, not ${text}`);
}
