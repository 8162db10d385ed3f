/** Edits one key. Saving and deleting succeed only if the key still has the version that was loaded. */
import type { ValueText } from '../keys/key-api.js';
import { askKeys, errorText } from './api-client.js';
import { confirmed } from './confirm.js';
import { byId, set, setText } from './dom.js';
import type { ReplicaList } from './replica-list.js';

const ABSENT = 'absent';

/** One opening of the editor. Replies that belong to an earlier one are not shown. */
interface Draft {
  /** Undefined for a new key. */
  key: string | undefined;
  version: string;
}

export class KeyEditor {
  readonly #root = byId('key-detail');
  readonly #form = byId('key-editor', HTMLFormElement);
  readonly #name = byId('key-name', HTMLInputElement);
  readonly #value = byId('key-value', HTMLTextAreaElement);
  readonly #format = byId('key-format', HTMLSelectElement);
  readonly #ttl = byId('key-ttl', HTMLInputElement);
  #draft: Draft = { key: undefined, version: ABSENT };

  constructor(
    private readonly replicas: ReplicaList,
    private readonly written: () => void,
  ) {
    this.#form.addEventListener('submit', (event) => {
      event.preventDefault();
      void this.#run((draft) => this.#save(draft));
    });
    byId('key-reload').addEventListener('click', () => void this.#run((draft) => this.#load(draft)));
    byId('key-delete').addEventListener('click', () => void this.#run((draft) => this.#delete(draft)));
    byId('key-close').addEventListener('click', () => {
      set(this.#root, { hidden: true });
      replicas.follow(undefined);
    });
  }

  /** Opens a key, or an empty form for a new key. */
  open(key: string | undefined): void {
    this.#draft = { key, version: ABSENT };
    this.#form.reset();
    this.replicas.follow(key);
    this.#show('idle', '');
    set(this.#root, { hidden: false });
    this.#root.scrollIntoView({ block: 'nearest' });
    if (key === undefined) this.#name.focus();
    else void this.#run((draft) => this.#load(draft));
  }

  async #load(draft: Draft): Promise<string> {
    const { format, text, version } = await askKeys({ do: 'read', key: draft.key! });
    draft.version = version;
    if (draft === this.#draft) [this.#format.value, this.#value.value] = [format, text];
    return version === ABSENT ? 'The key has no value.' : '';
  }

  async #save(draft: Draft): Promise<string> {
    const key = draft.key ?? this.#name.value;
    const value = { format: this.#format.value as ValueText['format'], text: this.#value.value };
    const ttlMs = this.#ttl.value === '' ? undefined : Math.ceil(this.#ttl.valueAsNumber * 1_000);
    const { version } = await askKeys({ do: 'save', key, expect: draft.version, ...value, ttlMs });
    if (draft === this.#draft) {
      this.#ttl.value = '';
      if (draft.key === undefined) this.replicas.follow(key);
    }
    Object.assign(draft, { key, version });
    this.written();
    return 'Saved.';
  }

  async #delete(draft: Draft): Promise<string> {
    if (!(await confirmed(`Delete ${draft.key!}? This cannot be undone.`, 'Delete key'))) return '';
    await askKeys({ do: 'delete', key: draft.key!, expect: draft.version });
    draft.version = ABSENT;
    this.written();
    return 'Deleted.';
  }

  /** Disables the form during a request, and then shows its result. */
  async #run(request: (draft: Draft) => Promise<string>): Promise<void> {
    const draft = this.#draft;
    this.#show('busy', 'Waiting for the cluster …');
    try {
      const result = await request(draft);
      if (draft === this.#draft) this.#show('idle', result);
    } catch (error) {
      if (draft === this.#draft) this.#show('failed', errorText(error));
    }
  }

  #show(state: 'idle' | 'busy' | 'failed', status: string): void {
    const { key, version } = this.#draft;
    setText(byId('key-title'), key ?? 'New key');
    set(this.#name, { hidden: key !== undefined });
    set(byId('key-fields'), { disabled: state === 'busy' });
    set(byId('key-reload'), { hidden: key === undefined });
    set(byId('key-delete'), { hidden: version === ABSENT });
    set(byId('key-status'), { class: state === 'failed' ? 'problem' : 'hint' });
    setText(byId('key-status'), status);
  }
}
