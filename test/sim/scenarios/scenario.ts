/**
 * Runs scenario scripts against real nodes in a simulated cluster. Each line has one command, optionally followed by
 * `=> expected outcome` and a `# comment`.
 *
 *     nodes 5, replicas 5, policy PC/EL      cluster settings (default: 3 nodes, 3 replicas)
 *     forwarding on                          replicas forward writes (default: the `via` node coordinates them)
 *     claims on                              nodes claim keys (default: they prepare)
 *     blind-writes on                        writes at ONE skip consensus under PC/EC, as on nodes of release 0.6.0
 *     own-clocks on                          nodes ignore each other's clocks for ballots
 *     grace 60s                              the tombstone grace period
 *     segments large                         checkpoints follow their timer (default: every second WAL entry)
 *     history off                            busy keys have no history beyond their window
 *     a: put x 1 via n1 => ok linearizable   send operation `a` at QUORUM; also `get x` and `delete x`
 *     b: put x 2 if a at ALL via n2          add a condition (the version of `a`, or `absent`) and a level
 *     ... ttl 1s within 90ms minted +400ms   set the TTL, the timeout and the timestamp offset
 *     c: increment x -2 min 0 via n1         add to x; the outcome begins with the new value
 *     ... in session                         use the scenario's shared session
 *     ... op-id order                        add an idempotency key
 *     ... user ada                           send the request as this user
 *     ... meanwhile                          run the next line in the same event loop iteration
 *     a again via n3                         resend operation `a`, optionally `within` another timeout
 *     a => waiting                           check the outcome of the latest attempt of `a`
 *     s: scan via n1 => 1 linearizable       scan a range that includes x; the outcome is `nothing` if it is empty
 *     l: list via n1 => deleted              find x in the node's key list; also `live` and `nothing`
 *     tombstones 20, other-keys 8            delete 20 keys on each side of x, or create 8 keys outside that range
 *     fill 40                                send 40 puts through n1
 *     cut n1>n2, cut accept:n1>n2            drop all frames, or frames of one kind, in one direction
 *     hold n1>n2                             buffer frames until the link is healed
 *     heal n1>n2, heal                       heal one direction, or all links
 *     crash n1, start n1, clock n3 +60s      crash a node, start it, or shift its clock
 *     run 2s, run until epoch 3              run for a duration, or until a node has this membership epoch
 *     run until written 1                    run until the disk of n2 holds this value
 *     stuck-disk n1, working-disk n1         stall or restore the disk; a crash loses stalled writes
 *     slow-disk n1                           make each disk write take about 100 ms
 *     stuck-store n1, working-store n1       stall or restore only the record store, not the WAL
 *     damage n1, damage n1 cached            destroy the stored content of x, and restart the node unless `cached`
 *     damaged => n1 n2, reverted n1 => 1     list the disks on which x is damaged; count a node's reverted keys
 *     s: scrub via n1                        the outcome is `1 damaged, 1 repaired`
 *     space full n1 n2, space ok n1          set the level of free disk space
 *     copy-disk n3                           take a disk snapshot
 *     old-disk n3, empty-disk n3             restore the snapshot, or wipe the disk, while the node is down
 *     members => n1 voting, n2 learning      check each member's status; `machines` includes removed nodes
 *     disks => n1 1, n2 1, n3 none           check each replica's durable value
 *     k: collect x via n1 => collected       purge the tombstone; the outcome is `kept` if any replica keeps it
 *     k: change PC/EC via n1 => done         change the policy
 *     m: remove n1 via n2 => taken on        change the membership; also `add n4`, `replicas 3`, `accept-loss n2,n3`
 *     m: zones a,a,b,c via n2                assign n1, n2, … to these zones
 *
 * Requests can also name a second key, y. See scenario-transactions.ts for the commands of transactions.
 *
 * After a request, the cluster runs until the reply arrives or `MOMENT_MS` passes, and then for another 10 ms.
 */
import { makeOperation, readsState, type Expectation } from '../../../src/core/register/operation.js';
import type { DiskLevel } from '../../../src/core/storage/disk-space.js';
import { ALL_RIGHTS } from '../../../src/core/access/permissions.js';
import { isPolicy, replicationFormOf, type Policy } from '../../../src/core/policy.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import type { DiskCopy } from '../cluster/sim-disk.js';
import { SCENARIO_SCAN, ScenarioKeys, writeOtherKeys, writeTombstones } from './scenario-keys.js';
import { keyOfScenario, planOfScenario } from './scenario-plan.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { SimSession } from '../cluster/sim-session.js';
import type { SimNode } from '../cluster/sim-node.js';
import { EPOCH } from '../cluster/sim-clock.js';
import { withBlindWrites } from '../cluster/blind-writes.js';
import { withLockedChecks } from './locked-checks.js';
import { damageStored, describeDamage } from './scenario-damage.js';
import { describeDisks, describeListing, describeOutcome, describePhases } from './scenario-outcome.js';
import {
  after,
  levelOf,
  memberChangeOf,
  milliseconds,
  mutationOf,
  nodesOf,
  featuresOf,
  type Features,
  policyOf,
  replicasOf,
} from './scenario-parser.js';
import { Violation } from '../checkers/violation.js';
import { InvariantChecker } from '../checkers/invariant-checker.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { INTERNAL_VERBS, ScenarioTransactions } from './scenario-transactions.js';

const MOMENT_MS = 60;
const SLOW_MS = 100;
const STUCK_MS = 1e9;

interface Asked {
  readonly request?: Request;
  reply?: Reply;
  /** The outcome of an administrative command. */
  said?: string;
}

/**
 * Runs a script and returns it with the actual outcome after each `=>`. An invariant violation becomes the last line.
 */
export function runScenario(text: string): string {
  if (text.includes('blind-writes on')) return withBlindWrites(() => runScript(text));
  return text.includes('checks locked') ? withLockedChecks(() => runScript(text)) : runScript(text);
}

function runScript(text: string): string {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const scenario = new Scenario(policyOf(lines), nodesOf(lines), replicasOf(lines), featuresOf(lines));
  const happened: string[] = [];
  try {
    for (const line of lines) happened.push(runLine(scenario, line));
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    happened.push(`==> ${error.invariant}: ${error.message}`);
  }
  return happened.join('\n');
}

/** Returns the output that {@link runScenario} produces if every expectation holds. */
export function expectedOf(text: string): string {
  return text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => line.trim())
    .join('\n');
}

function runLine(scenario: Scenario, line: string): string {
  const [before = '', comment] = line.split('#', 2);
  const [command = '', expected] = before.split('=>', 2);
  const outcome = scenario.perform(
    command
      .trim()
      .split(/\s+/)
      .filter((word) => word !== ''),
  );
  const note = comment === undefined ? '' : `#${comment}`;
  if (expected === undefined) return line.trim();
  const spaces = /\s*$/.exec(expected)?.[0] ?? '';
  return `${command.trimStart()}=> ${outcome}${spaces}${note}`.trim();
}

class Scenario {
  readonly #cluster: SimCluster;
  readonly #policy: Policy;
  readonly #replicas: number;
  readonly #key: string;
  readonly #keys: ScenarioKeys;
  readonly #transactions: ScenarioTransactions;
  readonly #asked = new Map<string, Asked>();
  readonly #copies = new Map<string, DiskCopy>();
  readonly #session: SimSession;
  #isMoving = false;

  constructor(policy: Policy, nodes: readonly string[], replicas: number, features: Features) {
    this.#policy = policy;
    this.#replicas = replicas;
    this.#key = keyOfScenario(nodes, replicas);
    this.#session = new SimSession(replicas);
    const watch = new InvariantChecker();
    this.#cluster = new SimCluster({ ...planOfScenario(policy, nodes, replicas), ...features }, watch);
    const ring = new Ring({ nodes, replicas });
    this.#keys = new ScenarioKeys(ring, this.#key);
    this.#transactions = new ScenarioTransactions(this.#cluster, ring, this.#keys, (label) => this.#expectation(label));
    watch.use((node) => this.#cluster.node(node).disk, {
      nodes,
      keys: [this.#key],
      // During rebalancing, any node may have been a replica of the key at the time of a reply.
      of: () => (this.#isMoving ? nodes : nodes.slice(0, replicas)),
      keeps: (node, key) => this.#cluster.node(node).keeps(key),
    });
    for (const node of this.#cluster.nodes) node.start();
    this.#cluster.run(2_000, () => this.#cluster.allReachEachOther());
    this.#run(150);
  }

  perform(words: readonly string[]): string {
    const [first = '', ...rest] = words;
    if (first.endsWith(':')) return this.#begin(first.slice(0, -1), rest);
    if (rest[0] === 'again') return this.#ask(first, this.#requestOf(first, after('within', rest)), rest);
    if (this.#asked.has(first)) return this.#answerOf(this.#known(first));
    if (first === 'disks') return describeDisks(this.#cluster.nodes.slice(0, this.#replicas), this.#key);
    if (first === 'damaged') return describeDamage(this.#cluster, this.#key);
    if (first === 'reverted') return String(this.#cluster.node(rest[0]!).damage?.reverted);
    if (first === 'locked') return this.#transactions.describeLocks();
    if (first === 'marked') return this.#transactions.describeMark(rest[0]!);
    if (first === 'members' || first === 'machines') return describePhases(this.#cluster, first);
    if (
      ![
        'policy',
        'nodes',
        'replicas',
        'forwarding',
        'claims',
        'blind-writes',
        'history',
        'own-clocks',
        'grace',
        'segments',
        'checks',
        '',
      ].includes(first)
    )
      this.#disturb(first, rest);
    return '';
  }

  #begin(label: string, words: readonly string[]): string {
    const [verb = '', subject = ''] = words;
    if (verb === 'intent') return this.#transactions.rememberIntent(label, subject);
    if (verb === 'collect') {
      return this.#runAdminCommand(label, words, (node, said) => {
        node.collect(this.#keys.of(subject), (collected) => {
          said(collected ? 'collected' : 'kept');
        });
      });
    }
    if (verb === 'scrub')
      return this.#runAdminCommand(label, words, (node, said) =>
        node.scrub(({ damaged, repaired }) => said(`${damaged} damaged, ${repaired} repaired`)),
      );
    const change = memberChangeOf(verb, subject);
    if (change !== undefined)
      return this.#runAdminCommand(label, words, (node, said) => {
        this.#isMoving = true;
        node.changeMembers(change, (refused) => said(refused?.reason ?? 'taken on'));
      });
    if (verb !== 'change') return this.#ask(label, this.#request(label, words), words);
    if (!isPolicy(subject)) throw new Error(`unknown policy ${subject}`);
    return this.#runAdminCommand(label, words, (node, said) => {
      node.changePolicy(subject, ({ phase }) => {
        said(phase);
      });
    });
  }

  /** Runs an administrative command: tombstone collection, a membership change or a policy change. */
  #runAdminCommand(
    label: string,
    words: readonly string[],
    run: (node: SimNode, said: (what: string) => void) => void,
  ): string {
    const asked: Asked = {};
    this.#asked.set(label, asked);
    run(this.#cluster.node(after('via', words) ?? 'n1'), (what) => {
      asked.said = what;
    });
    this.#run(MOMENT_MS);
    return this.#answerOf(asked);
  }

  #disturb(command: string, words: readonly string[]): void {
    const isKnown =
      this.#disturbNetwork(command, words) || this.#disturbNodes(command, words) || this.#disturbDisks(command, words);
    if (!isKnown) throw new Error(`unknown scenario command "${command}"`);
    if (words[0] !== 'until') this.#run(1);
  }

  #disturbNetwork(command: string, words: readonly string[]): boolean {
    const { network } = this.#cluster;
    const ways = words.map((word) => word.replace(':', ' '));
    if (command === 'cut' || command === 'hold') for (const way of ways) network.cut(way, command === 'hold');
    else if (command !== 'heal') return false;
    else if (ways.length === 0) network.healAll();
    else for (const way of ways) network.healLink(way);
    return true;
  }

  #disturbNodes(command: string, words: readonly string[]): boolean {
    switch (command) {
      case 'crash':
        for (const name of words) this.#cluster.node(name).crash();
        return true;
      case 'start':
        for (const name of words) if (name !== 'meanwhile') this.#cluster.node(name).start();
        if (!words.includes('meanwhile')) this.#run(1_300);
        return true;
      case 'space':
        for (const name of words.slice(1)) this.#cluster.node(name).space.level = words[0] as DiskLevel;
        return true;
      case 'clock':
        this.#setClock(words);
        return true;
      case 'run':
        if (words[0] !== 'until') this.#run(milliseconds(words[0]));
        else if (words[1] === 'written')
          this.#run(MOMENT_MS, () => this.perform(['disks']).includes(`n2 ${words[2]},`));
        else
          this.#cluster.run(Infinity, () =>
            this.#cluster.nodes.some((one) => (one.membershipView?.epoch ?? 0) >= Number(words[2])),
          );
        return true;
      case 'tombstones':
        writeTombstones(this.#cluster.node('n2'), this.#key, Number(words[0]));
        this.#run(MOMENT_MS);
        return true;
      case 'other-keys':
        writeOtherKeys(this.#cluster.node('n2'), Number(words[0]));
        this.#run(MOMENT_MS);
        return true;
      case 'fill':
        this.#fill(Number(words[0]));
        return true;
      default:
        return false;
    }
  }

  #disturbDisks(command: string, words: readonly string[]): boolean {
    switch (command) {
      case 'stuck-disk':
      case 'working-disk':
        for (const name of words) this.#setDisk(name, command === 'stuck-disk');
        return true;
      case 'slow-disk':
        for (const name of words) this.#cluster.node(name).disk.speed.writeMs = SLOW_MS;
        return true;
      case 'stuck-store':
      case 'working-store':
        for (const name of words)
          this.#cluster.node(name).disk.speed.storeMs = command === 'stuck-store' ? STUCK_MS : undefined;
        return true;
      case 'damage':
        if (damageStored(this.#cluster, this.#key, words)) this.#disturbNodes('start', [words[0]!]);
        return true;
      case 'copy-disk':
        for (const name of words) this.#copies.set(name, this.#cluster.node(name).disk.copy());
        return true;
      case 'old-disk':
      case 'empty-disk':
        this.#replaceDisk(words, command === 'old-disk');
        return true;
      default:
        return false;
    }
  }

  #fill(puts: number): void {
    for (let count = 0; count < puts; count += 1) {
      this.perform([`fill${count}:`, 'put', 'x', `fill${count}`, 'via', 'n1']);
    }
  }

  /** Stalls or restores a disk. A crash loses the pending writes of a stalled disk. */
  #setDisk(name: string, stuck: boolean): void {
    const { disk } = this.#cluster.node(name);
    disk.speed.writeMs = stuck ? STUCK_MS : 0.1;
    disk.keepsUnsynced = stuck ? false : undefined;
  }

  /** Wipes or restores a disk. With `unnoticed`, the node cannot detect the replacement locally. */
  #replaceDisk([name = '', how]: readonly string[], isCopy: boolean): void {
    const { disk } = this.#cluster.node(name);
    disk.replace(isCopy ? this.#copies.get(name) : undefined);
    if (how === 'unnoticed') disk.isOriginal = true;
  }

  #setClock([name = '', by]: readonly string[]): void {
    const { clock } = this.#cluster.node(name);
    clock.set(clock.offset + milliseconds(by) * 1_000);
  }

  #ask(label: string, request: Request, words: readonly string[]): string {
    const node = this.#cluster.node(after('via', words) ?? 'n1');
    const asked: Asked = { request };
    this.#asked.set(label, asked);
    const session = words.includes('session') ? this.#session : undefined;
    const execute = INTERNAL_VERBS.includes(words[0]!) ? 'executeInternal' : 'execute';
    const user = after('user', words);
    const who = user === undefined ? undefined : { name: user, grants: ALL_RIGHTS };
    const onReply = (reply: Reply): void => {
      asked.reply = session?.recordReply(request, reply) ?? reply;
      if (reply.kind === 'keys') asked.said = describeListing(reply, this.#key);
    };
    node[execute](session?.withSeenVersion(request) ?? request, onReply, { client: '', connection: '', who });
    if (words.includes('meanwhile')) return this.#answerOf(asked);
    this.#run(MOMENT_MS, () => asked.reply !== undefined);
    this.#run(10);
    return this.#answerOf(asked);
  }

  #request(label: string, words: readonly string[]): Request {
    const [verb = '', name = ''] = words;
    const level = levelOf(words);
    const timeoutMs = milliseconds(after('within', words) ?? '5s');
    if (verb === 'scan') return { ...SCENARIO_SCAN, level, timeoutMs };
    if (verb === 'list') return { ...SCENARIO_SCAN, kind: 'list', timeoutMs };
    if (verb === 'get') return { kind: 'get', key: this.#keys.of(name), level, timeoutMs, allowStale: false };
    const { key, mutation } = this.#transactions.writeOf(words) ?? {
      key: this.#keys.of(name),
      mutation: mutationOf(words, this.#expectation(after('if', words))),
    };
    const offset = milliseconds(after('minted', words) ?? '0ms');
    const time = EPOCH + Math.round((this.#cluster.scheduler.nowMs + offset) * 1_000);
    const incarnation = Buffer.from(label.padEnd(8, '.')).toString('hex').slice(0, 16);
    const { policyState } = this.#cluster.node(after('via', words) ?? 'n1');
    const form = readsState(mutation) ? 'consensus' : replicationFormOf(policyState?.policy ?? this.#policy, level);
    const operation = makeOperation({ time, node: `client-${label}`, incarnation, sub: 0 }, form, mutation);
    return { kind: 'mutate', key, level, timeoutMs, operation, idempotencyKey: after('op-id', words) ?? null };
  }

  #expectation(named: string | undefined): Expectation | null {
    if (named === undefined) return null;
    if (named === 'absent') return named;
    const { reply } = this.#known(named);
    if (reply?.kind !== 'mutated' && reply?.kind !== 'value')
      throw new Error(`${named} has no version to compare with`);
    return reply.version;
  }

  #known(label: string): Asked {
    const asked = this.#asked.get(label);
    if (asked === undefined) throw new Error(`unknown operation ${label}`);
    return asked;
  }

  #requestOf(label: string, within: string | undefined): Request {
    const { request } = this.#known(label);
    if (request === undefined) throw new Error(`${label} is not a client request`);
    return within === undefined ? request : { ...request, timeoutMs: milliseconds(within) };
  }

  #answerOf({ request, reply, said }: Asked): string {
    return said ?? (reply === undefined ? 'waiting' : describeOutcome(reply, request));
  }

  #run(forMs: number, done?: () => boolean): void {
    const { scheduler } = this.#cluster;
    // Time jumps from event to event, so schedule an empty event to avoid overshooting.
    scheduler.atTime(forMs, undefined, () => undefined);
    this.#cluster.run(scheduler.nowMs + forMs, done);
  }
}
