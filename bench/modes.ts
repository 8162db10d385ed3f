/** Lists the flags that each benchmark mode uses, and detects flags that conflict or would be ignored. */

/** Maximum key count in a comparison between checkouts. */
export const COMPARISON_KEYS_MAX = 10_000;

interface Mode {
  /** Accepted flags, in addition to `--json`. */
  readonly flags: readonly string[];
  readonly keysMax?: number;
}

const CLUSTER = ['--nodes', '--replicas', '--policy'];
const LOAD = ['--seconds', '--keys', '--seed'];
const CASES = ['--full', '--only', '--concurrency', '--value-bytes', '--distribution'];
const COMPARISON = [...LOAD, '--rounds', '--warmup', '--check-marks', '--markdown'];

const DEFAULT_MODE: Mode = { flags: [...CASES, ...LOAD, ...CLUSTER, '--check-marks', '--markdown'] };

/** The benchmark modes, keyed by the command-line flag that selects each. */
const MODES: Readonly<Record<string, Mode>> = {
  '--security': { flags: ['--seconds', '--warmup', ...CLUSTER] },
  '--moving': { flags: [...LOAD, '--warmup', ...CLUSTER] },
  '--redis': { flags: ['--seconds', '--rounds', '--warmup'] },
  '--balancing': { flags: [...LOAD, ...CLUSTER, '--markdown'] },
  '--hot-key': { flags: ['--seconds', '--puts', '--policy'] },
  '--sdk-calls': { flags: ['--sizes'] },
  '--peers': { flags: [...COMPARISON, '--stores', '--only', '--concurrency', '--rate'] },
  '--overload': {
    flags: [...LOAD, '--warmup', '--stores', '--only', '--multiples', '--clients', '--processes', '--markdown'],
  },
  '--slow-node': {
    flags: [...LOAD, '--warmup', '--stores', '--faults', '--rate', '--etcd-election-ms', '--markdown'],
  },
  // --cpu and --capacity accept --baseline as an option, so their entries must come first.
  '--cpu': { flags: [...LOAD, '--rounds', '--warmup', '--only', '--concurrency', '--rate', '--baseline'] },
  '--capacity': {
    flags: [
      '--sizes',
      '--rate',
      '--value-bytes',
      '--only',
      '--data',
      '--timeout',
      '--baseline',
      '--seconds',
      '--seed',
      '--check-marks',
      '--markdown',
    ],
  },
  '--baseline': { flags: COMPARISON, keysMax: COMPARISON_KEYS_MAX },
  '--profile': { flags: [...CASES, ...LOAD, ...CLUSTER] },
};

/** The options whose defaults differ in a mode. */
export const MODE_DEFAULTS = {
  '--capacity': { seconds: 10 },
  '--cpu': { seconds: 0.3, rounds: 50, warmup: 10 },
  '--hot-key': { seconds: 4 },
  '--overload': { seconds: 10, warmup: 10 },
  '--peers': { seconds: 0.8, rounds: 3, warmup: 15 },
  '--slow-node': { keys: 10_000, seconds: 10, warmup: 20 },
} as const;

/** Returns a usage error for the flags on the command line, or undefined if the selected mode uses all of them. */
export function modeError(flags: readonly string[], keys: number): string | undefined {
  const [name, mode] = Object.entries(MODES).find(([flag]) => flags.includes(flag)) ?? [
    'the default run',
    DEFAULT_MODE,
  ];
  const accepted = [...mode.flags, '--json'];
  const unused = flags.filter((flag) => flag !== name && !accepted.includes(flag));
  const otherMode = unused.find((flag) => flag in MODES);
  if (otherMode !== undefined) return `${name} cannot be combined with ${otherMode}. Run them separately.`;
  if (unused.length > 0) return `${name} does not use ${unused.join(', ')}. It accepts ${accepted.join(', ')}.`;
  if (flags.includes('--keys') && mode.keysMax !== undefined && keys > mode.keysMax) {
    return `--keys must be at most ${mode.keysMax} with ${name}.`;
  }
  return undefined;
}
