/** The one-line health summary and heal button in the page header, and the note about a slow node. */
import type { ConsoleView, NodeView } from '../api.js';
import { byId, setText, setAttributes } from './dom.js';
import { plural } from './format.js';

export class HealthSummary {
  readonly #clusterLabel = byId('where');
  readonly #healthLabel = byId('health');
  readonly #healButton = byId('heal', HTMLButtonElement);
  readonly #slowNodeNote = byId('slow-node');
  #isConnected = false;

  show(view: ConsoleView): void {
    const { cluster, nodes, zones } = view;
    const inZones = zones.length === 0 ? '' : ` in ${plural(zones.length, 'zone')}`;
    const replicas = cluster.replicas === null ? 'replicas unknown' : `${plural(cluster.replicas, 'replica')} per key`;
    const size = `${plural(nodes.length, 'node')}${inZones} · ${replicas}`;
    setText(
      this.#clusterLabel,
      `${cluster.name} · ${cluster.canMonitor ? size : 'monitoring needs the admin permission'}`,
    );
    this.#showHealth(problemOf(view));
    setText(this.#slowNodeNote, view.slowNode?.text ?? '');
    setAttributes(this.#healButton, { hidden: !cluster.canKill || activeFaultLabels(view).length === 0 });
  }

  connected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    if (!isConnected) this.#showHealth(undefined);
  }

  #showHealth(problem: string | undefined): void {
    setText(
      this.#healthLabel,
      this.#isConnected ? (problem ?? 'Healthy') : 'Disconnected from the console. Reconnecting …',
    );
    setAttributes(this.#healthLabel, {
      class: `health ${this.#isConnected && problem === undefined ? 'good' : 'bad'}`,
    });
  }
}

/** Summarizes the current problems, injected faults first. Returns undefined if the cluster is healthy. */
function problemOf(view: ConsoleView): string | undefined {
  const { cluster, nodes, links, sides, slowNode } = view;
  const partition = sides.length > 1 ? activeFaultLabels(view).find((label) => label.includes(' | ')) : undefined;
  // During a partition, unready nodes and lost links are expected, so they are not listed.
  const isUnhealthy = ({ state }: NodeView): boolean =>
    ['silent', 'starting', 'learning', 'joining'].includes(state) || (state === 'not-ready' && partition === undefined);
  const isUp = (id: string): boolean => nodes.some((node) => node.id === id && node.state === 'up');
  const lost = links.filter(({ a, b, state }) => state === 'lost' && isUp(a) && isUp(b));
  const parts = [
    ...activeFaultLabels(view).map((label) => (label === partition ? `Partition: ${label}` : label)),
    ...(slowNode === undefined ? [] : [`${slowNode.node} is slow (${slowNode.cause})`]),
    ...(cluster.policyDiffers && !cluster.settling ? ['The nodes disagree on the policy'] : []),
    ...nodes.filter(isUnhealthy).map(({ id, state }) => `${id} is ${state.replace('-', ' ')}`),
    ...(partition === undefined ? lost.map(({ a, b }) => `${a}—${b} cannot reach each other`) : []),
  ];
  if (parts.length === 0) return undefined;
  return parts.slice(0, 3).join(' · ') + (parts.length > 3 ? ` and ${parts.length - 3} more` : '');
}

function activeFaultLabels({ faults }: ConsoleView): string[] {
  return faults.filter(({ kind, toMs }) => kind === 'fault' && toMs === undefined).map(({ label }) => label);
}
