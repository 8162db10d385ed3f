/** Edits one key. Saving and deleting succeed only if the key still has the version that was loaded. */
import type { ValueText } from '../keys/key-api.js';
import { sendKeyRequest, errorText } from './api-client.js';
import { askConfirmation } from './confirm.js';
import { byId, setAttributes, setText } from './dom.js';
import type { ReplicaList } from './replica-list.js';

const ABSENT = 'absent';

/**
 * The key being edited and its loaded version. Opening a key creates a new draft, and replies for an earlier draft are
 * not shown.
 */
interface Draft {
  /** Undefined for a new key. */
  key: string | undefined;
  version: string;
}

export class KeyEditor {
  readonly #root = byId('key-detail');
  readonly #form = byId('key-editor', HTMLFormElement);
  readonly #nameInput = byId('key-name', HTMLInputElement);
  readonly #valueInput = byId('key-value', HTMLTextAreaElement);
  readonly #formatSelect = byId('key-format', HTMLSelectElement);
  readonly #ttlInput = byId('key-ttl', HTMLInputElement);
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
      setAttributes(this.#root, { hidden: true });
      replicas.follow(undefined);
    });
  }

  /** Opens a key, or an empty form for a new key. */
  open(key: string | undefined): void {
    this.#draft = { key, version: ABSENT };
    this.#form.reset();
    this.replicas.follow(key);
    this.#show('idle', '');
    setAttributes(this.#root, { hidden: false });
    this.#root.scrollIntoView({ block: 'nearest' });
    if (key === undefined) this.#nameInput.focus();
    else void this.#run((draft) => this.#load(draft));
  }

  async #load(draft: Draft): Promise<string> {
    const { format, text, version } = await sendKeyRequest({ do: 'read', key: draft.key! });
    draft.version = version;
    if (draft === this.#draft) [this.#formatSelect.value, this.#valueInput.value] = [format, text];
    return version === ABSENT ? 'The key has no value.' : '';
  }

  async #save(draft: Draft): Promise<string> {
    const key = draft.key ?? this.#nameInput.value;
    const value = { format: this.#formatSelect.value as ValueText['format'], text: this.#valueInput.value };
    const ttlMs = this.#ttlInput.value === '' ? undefined : Math.ceil(this.#ttlInput.valueAsNumber * 1_000);
    const { version } = await sendKeyRequest({ do: 'save', key, expect: draft.version, ...value, ttlMs });
    if (draft === this.#draft) {
      this.#ttlInput.value = '';
      if (draft.key === undefined) this.replicas.follow(key);
    }
    Object.assign(draft, { key, version });
    this.written();
    return 'Saved.';
  }

  async #delete(draft: Draft): Promise<string> {
    if (!(await askConfirmation(`Delete ${draft.key!}? This cannot be undone.`, 'Delete key'))) return '';
    await sendKeyRequest({ do: 'delete', key: draft.key!, expect: draft.version });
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
    setAttributes(this.#nameInput, { hidden: key !== undefined });
    setAttributes(byId('key-fields'), { disabled: state === 'busy' });
    setAttributes(byId('key-reload'), { hidden: key === undefined });
    setAttributes(byId('key-delete'), { hidden: version === ABSENT });
    setAttributes(byId('key-status'), { class: state === 'failed' ? 'problem' : 'hint' });
    setText(byId('key-status'), status);
  }
}
