/** States in one sentence what reading at ONE instead of QUORUM would save and cost, from the sampled reads. */
import type { Level } from '../level.js';
import type { Counterfactual, CounterfactualReads } from './live-sample.js';

/** Below this sample size, a percentage would suggest a precision that it does not have. */
const SAMPLES_MIN = 20;
const DIFFERENCE_MS_MIN = 0.05;

export function tradeOffSentence(sampled: Counterfactual): string {
  const { share, reads, windowSeconds, levels } = sampled;
  if (windowSeconds === 0) return 'No node is reporting statistics.';
  if (share === 0) return 'Sampling is off. Set "counterfactuals" in the cluster file to compare the levels.';
  if (reads === 0)
    return `No read was sampled in the last ${windowSeconds} s. The nodes sample ${percent(share)} of reads.`;
  const at = (wanted: Level): CounterfactualReads => levels.find(({ level }) => level === wanted)!.reads;
  return `Reads at ONE would ${gain(at('ONE'), at('QUORUM'))}; ${cost(at('ONE'))} (n = ${reads}).`;
}

function gain({ latency: one }: CounterfactualReads, { latency: quorum }: CounterfactualReads): string {
  if (one.p50Ms === undefined) return 'time out';
  if (quorum.p50Ms === undefined) return 'reach a replica, while no majority responds';
  const savedMs = quorum.p50Ms - one.p50Ms;
  if (savedMs < DIFFERENCE_MS_MIN) return 'be no faster than at QUORUM';
  return `be ${savedMs.toFixed(savedMs < 10 ? 1 : 0)} ms faster than at QUORUM`;
}

function cost({ stale, answered, staleShare }: CounterfactualReads): string {
  if (staleShare === undefined) return 'their staleness is unknown, because a replica did not reply';
  return `${answered < SAMPLES_MIN ? `${stale} of ${answered}` : percent(staleShare)} would have been stale`;
}

function percent(share: number): string {
  return `${Number((share * 100).toPrecision(share < 0.1 ? 2 : 3))} %`;
}
