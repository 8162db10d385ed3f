/** The subcommands of `fulcrum chaos` that inject process, clock and disk faults into a node or zone. */
import { InvalidArgumentError, type Command } from 'commander';
import type { TargetNode } from '../../../chaos/faults/fault.js';
import { awaitDiskLevel, describeNodeFaults, fetchNodeFaults } from '../../../chaos/faults/node-faults.js';
import { pauseProcess, resumeProcess } from '../../../cluster/processes/signals.js';
import { startStutter, stutterText, stutterTimingOf } from '../../../cluster/processes/stutter.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { setClock, setDisk } from '../../adapters/grpc/admin/chaos-client.js';
import { permanentRefusal } from '../../core/errors.js';
import type { ChaosState, DiskFault } from '../../ports/chaos.js';
import type { Credentials } from '../../ports/tls.js';
import { parseDuration, type ClusterOptions } from '../arguments.js';
import { addNodeOrZone, findNodes, findRunningNodes, forEachNode, notRunningResult } from '../cluster/node-or-zone.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { killNode } from './kill.js';

const PPM_PER_PERCENT = 10_000;

interface SkewOptions extends ClusterOptions {
  /** Clock drift in parts per million; a positive value makes the clock run fast. */
  readonly drift?: number | undefined;
}

interface StutterFlags extends ClusterOptions {
  /** Milliseconds for which the node runs in each period. */
  readonly run?: number | undefined;
  readonly period?: number | undefined;
}

export function addProcessFaults(chaos: Command): void {
  const add = (name: string, about: string, action: typeof killNode): void => {
    addNodeOrZone(chaos.command(name))
      .description(about)
      .addHelpText('after', example(`chaos ${name} n2`, `chaos ${name} eu`, `chaos ${name} n2 --json`))
      .action(commandAction(action));
  };
  add('kill', 'kill a node with SIGKILL to simulate a crash', killNode);
  add('pause', 'pause a node with SIGSTOP; its connections stay open but it does not respond', pauseNode);
  addNodeOrZone(chaos.command('stutter'))
    .description('let a node run for only part of each period, like a throttled container')
    .option('--run <time>', 'how long the node runs in each period (default: 20ms)', parseDuration)
    .option('--period <time>', 'length of a period, at most 10s (default: 200ms)', parseDuration)
    .addHelpText('after', example('chaos stutter n2', 'chaos stutter n2 --run 50ms --period 500ms --json'))
    .action(commandAction(stutterNode));
  add('resume', 'resume a paused or stuttering node', resumeNode);
}

export function addClockAndDiskFaults(chaos: Command): void {
  addNodeOrZone(chaos.command('skew'))
    .argument('<offset>', 'clock offset, such as +1h or -500ms; 0 resets it', parseOffset)
    .description("offset a node's wall clock; its monotonic clock is unaffected")
    .option('--drift <percent>', 'make the clock run fast or slow, such as 5% or -1%', parseDrift)
    .addHelpText('after', example('chaos skew n2 +1h', 'chaos skew n2 0 --drift 5%', 'chaos skew n2 0 --json'))
    .action(
      commandAction((name: string, offsetMs: number, options: SkewOptions, output: Output) =>
        changeClockOrDisk(name, options, output, ({ address }, credentials) =>
          setClock(address, { offsetMs, driftPpm: options.drift ?? 0 }, credentials),
        ),
      ),
    );
  addNodeOrZone(chaos.command('disk'))
    .argument('<state>', 'disk state: "stalled", "full", "healthy", or a delay per write such as 200ms', parseDisk)
    .description('simulate a stalled, slow or full disk; delayed writes stay in memory, unacknowledged')
    .addHelpText(
      'after',
      example('chaos disk n2 stalled', 'chaos disk n2 200ms', 'chaos disk n2 full', 'chaos disk n2 healthy --json'),
    )
    .action(
      commandAction((name: string, fault: DiskFault, options: ClusterOptions, output: Output) =>
        changeClockOrDisk(name, options, output, (node, credentials) => changeDisk(node, fault, credentials)),
      ),
    );
}

function parseOffset(text: string): number {
  if (/^[+-]?0(ms|s)?$/.test(text)) return 0;
  const ms = parseDuration(text.replace(/^[+-]/, ''));
  return text.startsWith('-') ? -ms : ms;
}

function parseDrift(text: string): number {
  const percent = Number(/^([+-]?\d+(?:\.\d+)?)%?$/.exec(text)?.[1]);
  if (Number.isFinite(percent) && Math.abs(percent) <= 100) return percent * PPM_PER_PERCENT;
  throw new InvalidArgumentError('The clock drift must be a percentage such as 5% or -1%.');
}

function parseDisk(text: string): DiskFault {
  if (['stalled', 'full', 'healthy'].includes(text))
    return { stalled: text === 'stalled', full: text === 'full', writeDelayMs: 0 };
  if (/^\d/.test(text)) return { stalled: false, writeDelayMs: parseDuration(text) };
  throw new InvalidArgumentError('The state must be "stalled", "full", "healthy", or a duration such as 200ms.');
}

/** Sets the disk fault, and waits until the node has noticed that its disk has become full or has space again. */
async function changeDisk(node: TargetNode, fault: DiskFault, credentials?: Credentials): Promise<ChaosState> {
  const before = await fetchNodeFaults(node.address, credentials);
  const state = await setDisk(node.address, fault, credentials);
  if (fault.full !== true) {
    if (before?.full === true) await awaitDiskLevel(node, false);
  } else if (state.full !== true || !(await awaitDiskLevel(node, true))) {
    await setDisk(node.address, before ?? parseDisk('healthy'), credentials);
    const message = `${node.id} did not report a full disk, so the fault was undone. The node must run on a file system that reports its size.`;
    throw permanentRefusal('UNAVAILABLE', message);
  }
  return state;
}

async function pauseNode(name: string, options: ClusterOptions, output: Output): Promise<void> {
  await forEachNode(await findRunningNodes(name, options), output, async ({ id }, run) => {
    if (run === undefined) return notRunningResult(id);
    await pauseProcess(run.pid, run.folder);
    return { document: { node: id, pid: run.pid, state: 'paused' }, line: `${id} paused (pid ${run.pid})` };
  });
}

async function stutterNode(name: string, options: StutterFlags, output: Output): Promise<void> {
  const timing = stutterTimingOf({ runMs: options.run, periodMs: options.period });
  await forEachNode(await findRunningNodes(name, options), output, async ({ id }, run) => {
    if (run === undefined) return notRunningResult(id);
    await startStutter(run.folder, timing);
    const line = `${id} ${stutterText(timing)} (pid ${run.pid})`;
    return { document: { node: id, pid: run.pid, state: 'running', ...timing }, line };
  });
}

async function resumeNode(name: string, options: ClusterOptions, output: Output): Promise<void> {
  await forEachNode(await findRunningNodes(name, options), output, async ({ id }, run) => {
    if (run === undefined) return notRunningResult(id);
    await resumeProcess(run.pid, run.folder);
    return { document: { node: id, pid: run.pid, state: 'running' }, line: `${id} resumed (pid ${run.pid})` };
  });
}

async function changeClockOrDisk(
  name: string,
  options: ClusterOptions,
  output: Output,
  change: (node: TargetNode, credentials: Credentials | undefined) => Promise<ChaosState>,
): Promise<void> {
  const selection = await findNodes(name, options);
  const credentials = await clientCredentials(selection.cluster);
  await forEachNode(selection, output, async (node) => {
    const state = await change(node, credentials);
    return { document: state, line: `${node.id}: ${describeNodeFaults(state) ?? 'clock and disk are healthy'}` };
  });
}
