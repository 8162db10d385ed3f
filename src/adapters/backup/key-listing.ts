/** Lists the keys of a backup in key order, with the ballots on which their replicas agree. */
import { keyAfter } from '../../core/scan/key-range.js';
import { BALLOTS_GRACE_MS, type BallotPage, type RecordsRequest } from '../../ports/admin.js';
import type { ReadyNodes } from './ready-nodes.js';

const TIMEOUT_MS = 2 * BALLOTS_GRACE_MS;

interface BallotPagesDeps {
  readonly nodes: ReadyNodes;
  /** The fallback: lists keys through the SDK, without ballots. The SDK retries or explains a failure. */
  readonly listKeys: (from: string) => AsyncIterable<readonly string[]>;
  readonly onMissing: (node: string) => void;
}

/** Yields pages of keys with their ballots, fetching the next page while the caller processes the current one. */
export async function* ballotPages({ nodes, listKeys, onMissing }: BallotPagesDeps): AsyncGenerator<RecordsRequest> {
  let failures = 0;
  const list = async (from: string): Promise<BallotPage> => {
    await nodes.discover();
    // The backup reads values from the nodes whose names sort first. To spread the load, ask the last node for the
    // ballots.
    const ids = [...nodes.ready.keys()].sort().reverse();
    const coordinator = nodes.ready.get(ids[failures % ids.length] ?? '');
    try {
      if (coordinator !== undefined) return await coordinator.ballots(from, TIMEOUT_MS);
    } catch (error) {
      failures += 1;
      await nodes.recoverFrom(error as Error);
    }
    for await (const keys of listKeys(from))
      if (keys.length > 0) return { keys, ballots: [], through: keys.at(-1)!, missing: [] };
    return { keys: [], ballots: [], through: '', missing: [] };
  };
  for (let next: Promise<BallotPage> | undefined = list(''); next !== undefined;) {
    const page: BallotPage = await next;
    next = page.through === '' ? undefined : list(keyAfter(page.through));
    // The caller may stop before it awaits this page.
    next?.catch(() => undefined);
    for (const node of page.missing) onMissing(node);
    yield page;
  }
}
