/** Child process that runs one capacity step. Its servers end with it, so the parent can kill an overlong step. */
import { sizeChildProcesses } from './node-usage.js';
import { addNode, backup, lostDisk, lostZone, restart, restore, slowLink } from './operation-steps.js';
import type { StepContext, StepMessage, StepName, StepPlan } from '../load/capacity-step.js';
import { steady } from './steady-step.js';
import { copy, count, etcd, gets, idle, insert } from './storage-steps.js';

const STEPS: Readonly<Record<StepName, (context: StepContext) => Promise<void>>> = {
  insert,
  etcd,
  gets,
  copy,
  count,
  restart,
  'add-node': addNode,
  'lost-disk': lostDisk,
  backup,
  restore,
  'slow-link': slowLink,
  'lost-zone': lostZone,
  idle,
  steady,
};

let sent: Promise<unknown> = Promise.resolve();

function send(message: StepMessage): void {
  sent = new Promise((resolve) => process.send!(message, resolve));
}

process.on('disconnect', () => process.exit(1));
sizeChildProcesses();
const plan = JSON.parse(process.argv[2]!) as StepPlan;
try {
  await STEPS[plan.step]({ ...plan, report: (figure) => send({ figure }) });
} catch (error) {
  send({ failure: error instanceof Error ? error.message : String(error) });
}
await sent;
process.exit();
