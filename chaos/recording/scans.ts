/** Records a scan or page as one read for each key that it returned, and one for each key that it omitted. */
import type { Client } from '../../src/client/client.js';
import { rangeOf, type PageOptions, type ScanItem, type ScanOptions } from '../../src/client/scan/scan-options.js';
import type { Level } from '../../src/core/level.js';
import { decodeCursor, type Cursor } from '../../src/core/scan/cursor.js';
import { splitMac } from '../../src/core/scan/mac.js';
import { compareInScanOrder, rangeAfterKey, type KeyRange } from '../../src/core/scan/key-range.js';
import { historyTimeMs, type HistoryWriter } from '../history-writer.js';
import type { HistoryEvent } from '../history.js';
import { ExpectedKeys } from './expected-keys.js';

const ABSENT_READ_RESULT = {
  found: false,
  value: undefined,
  version: undefined,
  receipt: { guarantee: 'linearizable' },
} as const;

interface ScanRecordingDeps {
  readonly client: Client;
  readonly writer: HistoryWriter;
  readonly expected: ExpectedKeys;
}

export function recordedScans(
  client: Client,
  history: readonly HistoryEvent[],
  writer: HistoryWriter,
): Pick<Client, 'scan' | 'page'> {
  const deps = { client, writer, expected: new ExpectedKeys(history) };
  async function* record<T>(
    items: AsyncIterable<ScanItem<T>>,
    options: PageOptions,
  ): AsyncGenerator<ScanItem<T>, void, undefined> {
    const recording = new ScanRecording(deps, options);
    let level = options.level ?? cursorOf(options.cursor)?.level;
    let count = 0;
    for await (const item of items) {
      recording.returned(item);
      ({ level } = item.receipt);
      count += 1;
      yield item;
    }
    if (count !== options.limit && recording.expectsMore)
      recording.passed(null, level ?? (await defaultLevelOf(client)));
  }
  return {
    scan: <T>(options?: ScanOptions) => record(client.scan<T>(options), { ...options }),
    async page<T>(options?: PageOptions) {
      const recording = new ScanRecording(deps, { ...options });
      const page = await client.page<T>(options);
      for (const item of page.items) recording.returned(item);
      recording.passed(cursorOf(page.pagination.nextCursor)?.position ?? null, page.pagination.level);
      return page;
    },
  };
}

/**
 * Records the reads of one scan or page. A scan prefetches keys, so each read is recorded as lasting from the start of
 * the scan until its result is known.
 */
class ScanRecording {
  readonly #scanStartedAtMs = historyTimeMs();
  readonly #range: KeyRange;
  /** The expected keys that the scan has not passed yet, the next one last. */
  #remainingExpectedKeys: string[];
  /** True before the first item after an offset, where a key may have been skipped instead of omitted. */
  #isSkipping: boolean;

  constructor(
    private readonly deps: ScanRecordingDeps,
    options: PageOptions,
  ) {
    const [range, cursor] = [rangeOf(options), cursorOf(options.cursor)];
    this.#range = cursor === undefined ? range : rangeAfterKey(range, cursor.position);
    this.#remainingExpectedKeys =
      deps.client.cluster.policy === 'PC/EC' ? deps.expected.within(this.#range).reverse() : [];
    this.#isSkipping = (options.offset ?? 0) > 0;
  }

  get expectsMore(): boolean {
    return this.#remainingExpectedKeys.length > 0;
  }

  returned(item: ScanItem): void {
    if (item.receipt.policy !== 'PC/EC') this.#remainingExpectedKeys = [];
    this.passed(item.key, item.receipt.level, item.key);
    this.#isSkipping = false;
    this.deps.writer.completedRead(item.key, { ...item, found: true }, this.#scanStartedAtMs);
  }

  /** Records the expected keys up to `through` (null: the end of the range) as absent, except the `returned` key. */
  passed(through: string | null, level: Level | undefined, returned?: string): void {
    const { client, writer, expected } = this.deps;
    // An omitted key has no receipt that states its guarantee. Record the key as absent only if a get at this level and
    // policy would have been linearizable.
    const isLinearizable = (level === 'QUORUM' || level === 'ALL') && client.cluster.policy === 'PC/EC';
    while (
      this.expectsMore &&
      (through === null || compareInScanOrder(this.#range, this.#remainingExpectedKeys.at(-1)!, through) <= 0)
    ) {
      const key = this.#remainingExpectedKeys.pop()!;
      if (key === returned || this.#isSkipping || !isLinearizable || !expected.isLinearizable(key)) continue;
      writer.completedRead(key, ABSENT_READ_RESULT, this.#scanStartedAtMs);
      expected.omitted(key, this.#scanStartedAtMs);
    }
  }
}

/** Decodes a cursor without verifying it, which the client does. */
function cursorOf(text: unknown): Cursor | undefined {
  if (typeof text !== 'string') return undefined;
  const sealed = splitMac(Buffer.from(text, 'base64url'));
  return sealed && decodeCursor(sealed.encoded);
}

/**
 * Finds the default consistency level by requesting an empty page, because a scan without results does not report its
 * level. Returns undefined if the request fails.
 */
function defaultLevelOf(client: Client): Promise<Level | undefined> {
  return client.page({ from: 'a', to: 'a' }).then(
    ({ pagination }) => pagination.level,
    () => undefined,
  );
}
