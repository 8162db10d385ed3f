/** The single-node failures that `fulcrum chaos sdk` tests, written as scenario steps. */
import { parseScenario } from '../scenario/parse.js';
import type { Step } from '../scenario/scenario.js';

export interface Situation {
  readonly name: string;
  readonly about: string;
  /** The steps for a run of {@link SITUATION_SECONDS}. */
  readonly steps: readonly Step[];
}

export const SITUATION_SECONDS = 12;

const WRITTEN: readonly (readonly [name: string, about: string, steps: string])[] = [
  ['healthy', 'no faults', 'at 12s heal'],
  [
    'slow node',
    'n1 responds slowly to clients and peers',
    'at 1s latency n1 * 250ms jitter 50ms\nat 1s latency n1 clients 250ms jitter 50ms',
  ],
  ['dead node', 'n1 keeps its connections open but never responds', 'at 1s pause n1'],
  ['killed node', 'the process of n1 is killed', 'at 1s kill n1'],
  [
    'flapping',
    'the link between clients and n1 repeatedly fails and recovers',
    'from 1s to 12s every 2s for 1s partition clients | n1',
  ],
  ['one-way', 'n1 receives client requests, but its responses are dropped', 'at 1s partition n1 > clients'],
  ['cut off', 'n1 is reachable by clients but not by its peers', 'at 1s partition n1 | n2 n3'],
];

export function situations(): Situation[] {
  return WRITTEN.map(([name, about, steps]) => {
    const text = `title ${name}\nworkload register\nseconds ${SITUATION_SECONDS}\n${steps}`;
    return { name, about, steps: parseScenario(name, text).steps };
  });
}
