/** Neither the StatefulSet controller nor the manual's rollout deletes a pod while another is down. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { fc } from '../property-testing.js';
import { CHECKOUT, codeBlocks } from './code-blocks.js';

test('the controller starts all pods together, and deletes none for an update', (t) => {
  const manifest = readFileSync(join(CHECKOUT, 'examples/deploy/kubernetes.yaml'), 'utf8').replaceAll(/^ *#.*\n/gm, '');
  t.regex(manifest, /^ {2}podManagementPolicy: Parallel$/m, 'a single pod never becomes ready');
  t.regex(manifest, /^ {2}updateStrategy:\n {4}type: OnDelete$/m);
  t.regex(manifest, /^ {4}rollingUpdate: null$/m, 'the API server refuses OnDelete beside a stored rollingUpdate');
});

/** A cluster in which a pod is down for the next `down` calls of `status`, and a deleted one for `start` calls. */
const KUBECTL = `
sleep() { :; }
kubectl() {
  case "$*" in
    '-n db apply -f kubernetes.yaml') echo applied ;;
    '-n db get pods -l app=fulcrum -o name') printf 'pod/%s\\n' $pods ;;
    '-n db exec fulcrum-admin -- fulcrum status') [ $down = 0 ] || { down=$((down - 1)); false; } ;;
    '-n db delete pod/'*) echo "$4 $down"; down=$start ;;
    *) exit 1 ;;
  esac
}`;

test('the documented rollout replaces every pod once, and only while all are up', async (t) => {
  const { text } = codeBlocks().find(
    (block) => block.location.startsWith('docs/operations/upgrade.md') && block.text.includes('kubectl'),
  )!;
  await fc.assert(
    fc.property(fc.integer({ min: 3, max: 7 }), fc.nat(3), fc.nat(3), (replicas, down, start) => {
      const pods = Array.from({ length: replicas }, (_, index) => `fulcrum-${index}`);
      const script = `pods='${pods.join(' ')}' down=${down} start=${start}\n${KUBECTL}\n${text}\necho $down`;
      const lines = execFileSync('sh', ['-ec', script], { encoding: 'utf8' }).trim().split('\n');
      assert.deepEqual(lines, ['applied', ...pods.map((pod) => `pod/${pod} 0`), '0']);
    }),
    { numRuns: 10 },
  );
  t.pass();
});
