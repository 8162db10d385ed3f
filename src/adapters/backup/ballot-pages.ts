/** Lists the keys of a backup in key order, with the ballots on which their replicas agree. */
import { keyAfter } from '../../core/scan/key-range.js';
import { BALLOTS_GRACE_MS, type BallotPage, type RecordsRequest } from '../../ports/admin.js';
import type { ReadyNodes } from './ready-nodes.js';

const TIMEOUT_MS = 2 * BALLOTS_GRACE_MS;

interface BallotPagesDeps {
  readonly nodes: ReadyNodes;
  /** The SDK's listing, which has no ballots. It supports older nodes, and retries or explains a failure. */
  readonly listKeys: (from: string) => AsyncIterable<readonly string[]>;
  readonly onMissing: (node: string) => void;
}

/** Lists one page ahead of the caller. */
export async function* ballotPages({ nodes, listKeys, onMissing }: BallotPagesDeps): AsyncGenerator<RecordsRequest> {
  let failures = 0;
  const list = async (from: string): Promise<BallotPage> => {
    await nodes.discover();
    // The first nodes by name read the values, so the last one compares the ballots.
    const ids = [...nodes.ready.keys()].sort().reverse();
    const coordinator = nodes.ready.get(ids[failures % ids.length] ?? '');
    try {
      if (coordinator !== undefined && nodes.support('ballotLists')) return await coordinator.ballots(from, TIMEOUT_MS);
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
