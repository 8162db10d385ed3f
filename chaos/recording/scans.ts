/** Records a scan or page as one read for each key that it returned, and one for each key that it omitted. */
import type { Client } from '../../src/client/client.js';
import { rangeOf, type PageArguments, type ScanItem, type ScanArguments } from '../../src/client/scan/scan-options.js';
import type { Level } from '../../src/core/level.js';
import { decodeCursor, openCursor, type Cursor } from '../../src/core/scan/cursor.js';
import { compareIn, restAfter, type KeyRange } from '../../src/core/scan/key-range.js';
import { historyTimeMs, type HistoryWriter } from '../history-writer.js';
import type { HistoryEvent } from '../history.js';
import { ExpectedKeys } from './expected-keys.js';

const ABSENT = { found: false, value: undefined, version: undefined, receipt: { guarantee: 'linearizable' } } as const;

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
    options: PageArguments,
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
    scan: <T>(options?: ScanArguments) => record(client.scan<T>(options), { ...options }),
    async page<T>(options?: PageArguments) {
      const recording = new ScanRecording(deps, { ...options });
      const page = await client.page<T>(options);
      for (const item of page.items) recording.returned(item);
      recording.passed(cursorOf(page.pagination.nextCursor)?.position ?? null, page.pagination.level);
      return page;
    },
  };
}

/** A scan reads ahead, so each read is recorded as lasting from the start of the scan until its result is known. */
class ScanRecording {
  readonly #sinceMs = historyTimeMs();
  readonly #range: KeyRange;
  /** The expected keys that the scan has not passed yet, the next one last. */
  #ahead: string[];
  /** True before the first item after an offset, where a key may have been skipped instead of omitted. */
  #isSkipping: boolean;

  constructor(
    private readonly deps: ScanRecordingDeps,
    options: PageArguments,
  ) {
    const [range, cursor] = [rangeOf(options), cursorOf(options.cursor)];
    this.#range = cursor === undefined ? range : restAfter(range, cursor.position);
    this.#ahead = deps.client.cluster.policy === 'PC/EC' ? deps.expected.within(this.#range).reverse() : [];
    this.#isSkipping = (options.offset ?? 0) > 0;
  }

  get expectsMore(): boolean {
    return this.#ahead.length > 0;
  }

  returned(item: ScanItem): void {
    if (item.receipt.policy !== 'PC/EC') this.#ahead = [];
    this.passed(item.key, item.receipt.level, item.key);
    this.#isSkipping = false;
    this.deps.writer.completedRead(item.key, { ...item, found: true }, this.#sinceMs);
  }

  /** Records the expected keys up to `through` (null: the end of the range) as absent, except the `returned` key. */
  passed(through: string | null, level: Level | undefined, returned?: string): void {
    const { client, writer, expected } = this.deps;
    // An omission has no receipt, so it is recorded only where a get could not have reported a weaker guarantee.
    const isLinearizable = (level === 'QUORUM' || level === 'ALL') && client.cluster.policy === 'PC/EC';
    while (this.expectsMore && (through === null || compareIn(this.#range, this.#ahead.at(-1)!, through) <= 0)) {
      const key = this.#ahead.pop()!;
      if (key === returned || this.#isSkipping || !isLinearizable || !expected.isLinearizable(key)) continue;
      writer.completedRead(key, ABSENT, this.#sinceMs);
      expected.omitted(key, this.#sinceMs);
    }
  }
}

/** Decodes a cursor without verifying it, which the client does. */
function cursorOf(text: unknown): Cursor | undefined {
  if (typeof text !== 'string') return undefined;
  const sealed = openCursor(Buffer.from(text, 'base64url'));
  return typeof sealed === 'string' ? undefined : decodeCursor(sealed.encoded);
}

/** An empty scan does not report its level, but a page of an empty range does. Returns undefined if that page fails. */
function defaultLevelOf(client: Client): Promise<Level | undefined> {
  return client.page({ from: 'a', to: 'a' }).then(
    ({ pagination }) => pagination.level,
    () => undefined,
  );
}
