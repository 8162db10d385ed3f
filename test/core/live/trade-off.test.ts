import test from 'ava';
import { clusterLive } from '../../../src/core/live/cluster-stats.js';
import { CounterfactualLog } from '../../../src/core/live/counterfactual-log.js';
import { tradeOffSentence } from '../../../src/core/live/trade-off.js';

function sentence({ reads = 940, stale = 0, quorumMs = 38, replies = 3, share = 0.01 }): string {
  const log = new CounterfactualLog(() => 0.5);
  const slow = { latencyMs: quorumMs, stale: undefined, repairs: false };
  for (let i = 0; i < reads; i += 1) {
    const ONE = { latencyMs: 1, stale: i < stale ? { versions: 1, ms: 5 } : undefined, repairs: false };
    const levels = { ONE, QUORUM: replies > 1 ? slow : undefined, ALL: replies > 2 ? slow : undefined };
    log.addRead({ levels, replicas: [], actual: undefined, lastWrite: undefined }, undefined, 0);
  }
  return tradeOffSentence(log.sample(share, 0).counterfactual);
}

test('the trade-off states the time saved, the stale share and the sample size', (t) => {
  t.is(
    sentence({ stale: 20 }),
    'Reads at ONE would be 38 ms faster than at QUORUM; 2.1 % would have been stale (n = 940).',
  );
  t.regex(sentence({ reads: 3, stale: 1 }), /; 1 of 3 would have been stale/);
  t.regex(sentence({ quorumMs: 1 }), /no faster than at QUORUM; 0 % would/);
});

test('the trade-off gives no stale share during a partition', (t) => {
  t.regex(sentence({ replies: 2 }), /38 ms faster than at QUORUM; their staleness is unknown/);
  t.regex(sentence({ replies: 1 }), /no majority responds; their staleness is unknown/);
});

test('the trade-off explains why there is nothing to compare', (t) => {
  t.regex(sentence({ reads: 0 }), /^No read was sampled.* sample 1 % of reads/);
  t.regex(sentence({ reads: 0, share: 0 }), /^Sampling is off/);
  t.regex(tradeOffSentence(clusterLive([]).counterfactual), /^No node/);
});
