import test from 'ava';
import type { Matrix } from '../../../chaos/pacelc/matrix.js';
import { withMatrix } from '../../../chaos/pacelc/markdown.js';

const OWN: Matrix = {
  engines: ['fulcrum'],
  machine: {
    cores: 2,
    cpu: 'cpu',
    memoryBytes: 1,
    platform: 'linux',
    node: 'v20.0.0',
    loadAverage: 0,
    syncMs: 1,
    dataInMemory: false,
  },
  toxiproxy: 'embedded',
  secondsPerPhase: 1,
  seed: 1,
  operations: 0,
  checkedLinearizable: 0,
  linearizabilityViolations: 0,
  violations: 0,
  problems: [],
  cells: [],
};
const COMPARED: Matrix = { ...OWN, engines: ['fulcrum', 'cassandra'] };

test('regenerating the Fulcrum or the Cassandra section of the PACELC page keeps the other section', (t) => {
  const commandsOf = (page: string): string[] =>
    [...page.matchAll(/Written by `(.+)`/g)].map(([, command]) => command!);
  const own = withMatrix('', OWN, 'own 1');
  t.deepEqual(commandsOf(own), ['own 1']);
  const both = withMatrix(own, COMPARED, 'compared 1');
  t.deepEqual(commandsOf(both), ['own 1', 'compared 1']);
  t.deepEqual(commandsOf(withMatrix(both, OWN, 'own 2')), ['own 2', 'compared 1']);
  t.deepEqual(commandsOf(withMatrix(both, COMPARED, 'compared 2')), ['own 1', 'compared 2']);
  t.is(withMatrix(both, COMPARED, 'compared 1'), both);
  t.is(withMatrix(both, OWN, 'own 1'), both);
});
