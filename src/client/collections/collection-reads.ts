/** Applies a collection's default read options, and turns stored items into its own. */
import { FulcrumError } from '../../core/errors.js';
import { checkOptions } from '../../core/options/option-names.js';
import type { CallGate } from '../calls/call-gate.js';
import type { StaleReadOptions } from '../calls/options.js';
import { checkLevel, checkTimeout, refuse } from '../calls/settings.js';
import type { ScanItem } from '../scan/scan-options.js';
import type { WatchedChange } from '../watch/watch-options.js';
import { tagWithOrigin } from './read-origins.js';
import type { SchemaCheck } from './schema-check.js';
import { isObject } from './value-diff.js';

export type ReadDefaults = Pick<StaleReadOptions, 'level' | 'allowStale' | 'timeoutMs'>;

export interface SkipOptions {
  /**
   * Receives the error of each value that the schema refuses, and its key without the prefix. The value is then left
   * out. Default: the call fails with that error.
   */
  readonly onInvalid?: ((error: FulcrumError, key: string) => void) | undefined;
}

export class CollectionReads<Output> {
  readonly #defaults: ReadDefaults | undefined;

  /** Throws INVALID_ARGUMENT if a default is invalid. */
  constructor(
    private readonly prefix: string,
    private readonly validator: SchemaCheck<Output>,
    private readonly gate: CallGate,
    defaults: ReadDefaults | undefined,
  ) {
    if (defaults === undefined) return;
    checkOptions('reads', defaults, { level: true, allowStale: true, timeoutMs: true });
    const { level, allowStale, timeoutMs } = defaults;
    if (level !== undefined) checkLevel(level);
    if (timeoutMs !== undefined) checkTimeout('timeoutMs', timeoutMs);
    this.#defaults = { level, allowStale, timeoutMs };
  }

  /** Runs a call of several steps. A schema may delay its requests, or use the client itself. */
  holdOpen<T>(call: () => Promise<T>): Promise<T> {
    return this.gate.holdOpen(call);
  }

  /** A cursor keeps the level of its first page. Invalid options are left for the client to refuse. */
  withDefaults<Options extends ReadDefaults & { readonly cursor?: unknown }>(options = {} as Options): Options {
    const defaults = this.#defaults;
    if (defaults === undefined || !isObject(options) || Array.isArray(options)) return options;
    const { allowStale = defaults.allowStale, timeoutMs = defaults.timeoutMs, cursor } = options;
    const { level = cursor ? undefined : defaults.level } = options;
    return { ...options, level, allowStale, timeoutMs };
  }

  /** Validates a stored item or change. Returns undefined if `onInvalid` has received its error instead. */
  async convert<Item extends Pick<WatchedChange, 'key' | 'value' | 'version'> & { readonly deleted?: boolean }>(
    item: Item,
    onInvalid?: SkipOptions['onInvalid'],
  ): Promise<(Item & { readonly value: Output }) | undefined> {
    const key = item.key.slice(this.prefix.length);
    try {
      const value = item.deleted === true ? undefined : await this.validator.read(item.key, item.value, item.version);
      return tagWithOrigin(item, { ...item, key, value: value as Output });
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof FulcrumError) || error.key !== item.key) throw error;
      onInvalid(error, key);
      return undefined;
    }
  }

  async items(stored: readonly ScanItem[], onInvalid: SkipOptions['onInvalid']): Promise<ScanItem<Output>[]> {
    const items = await Promise.all(stored.map((item) => this.convert(item, onInvalid)));
    return items.filter((item) => item !== undefined);
  }
}

/** Separates `onInvalid` from the options that the client knows. */
export function splitOnInvalid<Options extends SkipOptions>(options: Options): [SkipOptions['onInvalid'], Options] {
  const { onInvalid, ...rest } = options;
  if (onInvalid !== undefined && typeof onInvalid !== 'function') refuse('onInvalid must be a function');
  return [onInvalid, rest as Options];
}
