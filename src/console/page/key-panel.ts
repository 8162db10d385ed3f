/** The key browser: a list of keys, and an editor with the replica view of the open key. */
import type { ConsoleView } from '../api.js';
import { hasToken } from './api-client.js';
import { byId, setAttributes } from './dom.js';
import { KeyEditor } from './key-editor.js';
import { KeyList } from './key-list.js';
import { ReplicaList } from './replica-list.js';

export class KeyPanel {
  readonly #replicas = new ReplicaList();
  readonly #list = new KeyList((key) => this.#editor.open(key));
  readonly #editor: KeyEditor = new KeyEditor(this.#replicas, () => void this.#list.load());

  start(): void {
    byId('key-new').addEventListener('click', () => this.#editor.open(undefined));
    setAttributes(byId('keys-locked'), { hidden: hasToken() });
    setAttributes(byId('key-browser'), { hidden: !hasToken() });
    if (hasToken()) void this.#list.load();
  }

  show({ nowMs, nodes }: ConsoleView): void {
    if (hasToken()) this.#list.refresh(nodes);
    this.#list.showTtls(nowMs);
    this.#replicas.zones = new Map(nodes.map(({ id, zone }) => [id, zone]));
  }
}
