import type { Command } from 'commander';
import { waitUntil } from '../../../cluster/processes/wait.js';
import { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import { ClusterWatch } from '../../adapters/grpc/admin/cluster-watch.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { trafficTable } from '../../console/figures/level-table.js';
import { sidesOf } from '../../console/partition-sides.js';
import { TrafficStats } from '../../console/traffic-stats.js';
import { LIVE_PERIOD_MS } from '../../core/defaults.js';
import { retryableRefusal } from '../../core/errors.js';
import { livePolicyAgreement } from '../../core/live/cluster-stats.js';
import { addConnectionOptions, type NodesOptions } from '../arguments.js';
import { preferLocalCluster } from '../cluster/locate-cluster.js';
import { pollMembership } from '../cluster/membership-poll.js';
import { followMembers, localNodesOf, locateObservedNodes, type ObservedNodes } from '../cluster/observed-nodes.js';
import { example, commandAction } from '../program.js';
import { waitForStopSignal } from '../stop-signals.js';
import type { Output } from '../terminal/output.js';
import { printable } from '../terminal/printable.js';
import { topView, type TopSnapshot } from '../terminal/top-view.js';

interface TopOptions extends NodesOptions {
  readonly details?: boolean | undefined;
  readonly once?: boolean | undefined;
}

interface ScreenFrame {
  readonly snapshot: TopSnapshot;
  readonly lines: readonly string[];
}

/** How long to wait for the first statistics from every node. Nodes send statistics once per second. */
const FIRST_SAMPLES_TIMEOUT_MS = 4 * LIVE_PERIOD_MS;

/**
 * xterm control sequences. ENTER_ALT_SCREEN switches to the alternate screen and hides the cursor; LEAVE_ALT_SCREEN
 * reverses that.
 */
const ENTER_ALT_SCREEN = '\u001b[?1049h\u001b[?25l';
const LEAVE_ALT_SCREEN = '\u001b[?25h\u001b[?1049l';
const CURSOR_HOME = '\u001b[H';
const CLEAR_TO_LINE_END = '\u001b[K';
const CLEAR_TO_SCREEN_END = '\u001b[J';
const CTRL_C = '\u0003';

export function setup(command: Command): void {
  addConnectionOptions(command, 'of one or more nodes, instead of a cluster file')
    .option('--once', 'print the current statistics once and exit')
    .option('--details', 'also show errors by code, and all estimates and predictions')
    .addHelpText('after', example('top', 'top --once --details', 'top --json | head -5'))
    .addHelpText('after', '\nWith --json, prints one line per second. On a terminal, press q to quit.')
    .action(commandAction(top));
}

async function top(options: TopOptions, output: Output): Promise<void> {
  const traffic = new TrafficStats();
  const observed = await locateObservedNodes(preferLocalCluster(options, output));
  const watch = new ClusterWatch({
    nodes: observed.cluster?.topology.nodes ?? observed.seeds.map((address) => ({ address })),
    credentials: observed.credentials,
    clock: systemClock,
    onSample: (sample) => traffic.add(sample),
  });
  const pool = new AdminPool(observed.credentials);
  const askMembers = followMembers(pool, observed);
  const follow = async (): Promise<void> => {
    const { nodes } = await askMembers();
    if (nodes.length > 0) watch.use(nodes);
  };
  await follow();
  const stopFollowing = pollMembership(follow);
  const nextFrame = (): ScreenFrame => {
    const live = watch.now();
    traffic.closeSecond(live.atMs, sidesOf(live));
    const snapshot = { ...live, ...livePolicyAgreement(live), figures: trafficTable({ live, traffic }) };
    return { snapshot, lines: topView(snapshot, output.style, options.details === true) };
  };
  try {
    await waitUntil(() => watch.isComplete, FIRST_SAMPLES_TIMEOUT_MS);
    if (watch.accessError !== undefined) throw watch.accessError;
    if (options.once === true) return await showOnce(nextFrame(), observed, output);
    await showUntilStopped(nextFrame, output);
  } finally {
    await stopFollowing();
    watch.stop();
    pool.close();
  }
}

async function showOnce(
  { snapshot: live, lines }: ScreenFrame,
  { cluster }: ObservedNodes,
  output: Output,
): Promise<void> {
  if (live.policy === undefined) {
    const addresses = live.nodes.map(({ address }) => address).join(', ');
    const isLocal = cluster !== undefined && (await localNodesOf(cluster)).length === cluster.topology.nodes.length;
    const remedy = isLocal
      ? 'Start the cluster with: npx fulcrum up'
      : 'Check that the nodes run, and check the addresses and TLS options.';
    throw retryableRefusal('UNAVAILABLE', `No node answers at ${addresses}. ${remedy}`);
  }
  output.result(live, ...lines);
}

async function showUntilStopped(nextFrame: () => ScreenFrame, output: Output): Promise<void> {
  const screen = new LiveScreen();
  const show = (): void => {
    const { snapshot, lines } = nextFrame();
    if (output.json) output.event(snapshot);
    else screen.draw(lines);
  };
  show();
  const timer = setInterval(show, LIVE_PERIOD_MS);
  try {
    await Promise.race([waitForStopSignal(), new Promise<void>((resolve) => screen.onQuit(resolve))]);
  } finally {
    clearInterval(timer);
    screen.close();
  }
}

/** Redraws the terminal in place. If stdout is not a terminal, prints one frame after another. */
class LiveScreen {
  readonly #out = process.stdout;
  readonly #in = process.stdin;
  #isOpen = false;
  #quit: (() => void) | undefined;

  draw(lines: readonly string[]): void {
    const frame = printable(lines.join('\n'));
    if (!this.#out.isTTY) {
      this.#out.write(`${frame}\n\n`);
      return;
    }
    this.#open();
    const rows = frame.split('\n').slice(0, this.#out.rows);
    this.#out.write(`${CURSOR_HOME}${rows.map((row) => row + CLEAR_TO_LINE_END).join('\n')}${CLEAR_TO_SCREEN_END}`);
  }

  /** Registers the callback for the q and Ctrl-C keys. */
  onQuit(quit: () => void): void {
    this.#quit = quit;
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#out.write(LEAVE_ALT_SCREEN);
    if (!this.#in.isTTY) return;
    this.#in.off('data', this.#onKey);
    this.#in.setRawMode(false);
    this.#in.pause();
  }

  #open(): void {
    if (this.#isOpen) return;
    this.#isOpen = true;
    this.#out.write(ENTER_ALT_SCREEN);
    if (!this.#in.isTTY) return;
    this.#in.setRawMode(true);
    this.#in.on('data', this.#onKey);
  }

  readonly #onKey = (key: Buffer): void => {
    if (['q', 'Q', CTRL_C].includes(key.toString())) this.#quit?.();
  };
}
