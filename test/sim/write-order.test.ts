/** Random requests on both sides of a partition must leave the value of the last write (docs/protocol.md rule 24). */
import test from 'ava';
import { Prng } from './plan/prng.js';
import { runScenario } from './scenarios/scenario.js';

const NODES = ['n1', 'n2', 'n3'];
const SEEDS = 30;

function drawScript(policy: string, random: Prng): string {
  const isolated = random.pick(NODES);
  const majority = NODES.filter((node) => node !== isolated);
  const lines = [
    `policy ${policy}`,
    ...NODES.map((node) => `clock ${node} ${random.below(200) - 100}ms`),
    `first: put x first ${random.pick(['', 'if absent', 'ttl 4s'])} at ALL via n1 =>`,
    `cut ${majority.map((node) => `${node}>${isolated} ${isolated}>${node}`).join(' ')}`,
    'run 2s',
    `minority: put x minority via ${isolated} =>`,
  ];
  for (let step = 1 + random.below(4); step > 0; step -= 1) {
    const write = random.pick([`put x v${step}`, `put x v${step}`, 'delete x']);
    const condition = random.pick(['', 'if absent', 'if first', `if r${step}`, 'if minority']);
    const via = random.pick(condition === '' ? NODES : majority);
    lines.push('run 1200ms', `r${step}: get x via ${via}`, `w${step}: ${write} ${condition} via ${via} =>`);
  }
  return [...lines, 'heal', 'run 3s', 'last: get x at ALL via n1 =>'].join('\n');
}

for (const policy of ['PA/EC', 'PA/EL']) {
  test(`${policy}: the last acknowledged write survives a partition`, (t) => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const transcript = runScenario(drawScript(policy, new Prng(seed, policy)));
      const [, written = 'absent'] = [...transcript.matchAll(/(?:put x (\w+)|delete x).*=> ok/g)].at(-1)!;
      t.is(/^last: .*=> (\w+)/m.exec(transcript)?.[1], written, `seed ${seed}:\n${transcript}`);
    }
  });
}
