/** The replica view: what each replica holds for the open key, refreshed every second. */
import type { ReplicaView } from '../keys/key-api.js';
import { sendKeyRequest, errorText } from './api-client.js';
import { byId, el, setAttributes, setChildren, setText } from './dom.js';

const REFRESH_MS = 1_000;

export class ReplicaList {
  /** The zone of each node. */
  zones: ReadonlyMap<string, string | undefined> = new Map();
  readonly #summary = byId('replica-summary');
  readonly #list = byId('replica-list');
  /**
   * Identifies the current refresh loop. Opening another key increments this number, which stops the previous key's
   * loop.
   */
  #refreshLoopId = 0;

  /** Shows the replicas of a key until the next call. */
  follow(key: string | undefined): void {
    this.#refreshLoopId += 1;
    setAttributes(byId('replicas'), { hidden: key === undefined });
    this.#show('hint', 'Asking the replicas …', []);
    if (key !== undefined) void this.#refresh(key, this.#refreshLoopId);
  }

  async #refresh(key: string, round: number): Promise<void> {
    while (round === this.#refreshLoopId) {
      const reply = document.hidden ? undefined : await sendKeyRequest({ do: 'inspect', key }).catch(errorText);
      if (round !== this.#refreshLoopId) return;
      if (typeof reply === 'string') this.#show('problem', reply, []);
      else if (reply !== undefined) this.#show(reply.verdict, reply.summary, reply.replicas);
      await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
    }
  }

  #show(kind: string, summary: string, replicas: readonly ReplicaView[]): void {
    setAttributes(this.#summary, { class: kind });
    setText(this.#summary, summary);
    setChildren(
      this.#list,
      replicas.map((replica) => itemOf(replica, this.zones.get(replica.node))),
    );
  }
}

function itemOf(replica: ReplicaView, zone: string | undefined): HTMLElement {
  const { node, isLearner, state, content, preview, problem, version, expiresAtMs } = replica;
  const expiry = expiresAtMs && `expires ${new Date(expiresAtMs).toLocaleString()}`;
  const facts = [version && `version ${version}`, expiry].filter(Boolean).join(' · ');
  return el(
    'li',
    { class: state, 'data-replica': node },
    el('span', {}, el('strong', {}, node), ' ', el('small', {}, zone, isLearner ? ' joining' : '')),
    preview === undefined ? el('em', {}, problem ?? content) : el('span', { class: 'mono' }, preview),
    el('b', {}, state),
    el('small', {}, facts),
  );
}
