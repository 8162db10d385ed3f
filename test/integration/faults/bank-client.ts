/** Child process that makes transfers, and counts them in its own key. It announces each one before committing it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../src/index.js';
import { Prng } from '../../sim/plan/prng.js';
import { untilAnswered } from '../calls/client-helpers.js';
import { ACCOUNTS, commitTransfer, type Transfer } from './bank.js';

const PAUSE_MS = 300;

const [addresses = '', counter = ''] = process.argv.slice(2);
process.on('disconnect', () => process.exit());
const load = { isPaced: true };
process.on('message', (speed: 'paced' | 'full') => (load.isPaced = speed === 'paced'));
const db = await untilAnswered(() => connect(addresses));
const random = new Prng(1, counter);

for (let tries = 0, applied = 0; ; tries += 1) {
  const from = random.pick(ACCOUNTS);
  const keys = [from, random.pick(ACCOUNTS.filter((key) => key !== from)), counter];
  const reads = await untilAnswered(() => db.snapshot<number>(keys));
  const amount = Math.ceil((reads[0]!.value ?? 0) / random.pick([1, 2, 3]));
  const writes = [-amount, amount, 1].map((change, at) => {
    const { version = 'absent', value = 0 } = reads[at]!;
    return { key: keys[at]!, expect: version, value: value + change };
  });
  const transfer: Transfer = { opId: `${counter}/${tries}`, writes };
  await new Promise((resolve) => void process.send!({ transfer, applied }, resolve));
  if ((await commitTransfer(db, transfer)) !== 'failed') applied += 1;
  if (load.isPaced) await sleep(PAUSE_MS);
}
