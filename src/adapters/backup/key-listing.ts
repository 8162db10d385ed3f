/** Lists the keys of a backup in key order, with the ballots on which their replicas agree. */
import { keyAfter } from '../../core/scan/key-range.js';
import { BALLOTS_GRACE_MS, type BallotPage } from '../../ports/admin.js';
import { noNodeReady, RETRY_TIMEOUT_MS, type ReadyNodes } from './ready-nodes.js';

const TIMEOUT_MS = 2 * BALLOTS_GRACE_MS;

/** Yields the pages from the key `start` on, fetching the next page while the caller processes the current one. */
export async function* ballotPages(nodes: ReadyNodes, start: string): AsyncGenerator<BallotPage> {
  let failures = 0;
  const list = async (from: string): Promise<BallotPage> => {
    await nodes.discover();
    for (const endMs = performance.now() + RETRY_TIMEOUT_MS; ; failures += 1) {
      // The backup reads values from the nodes whose names sort first. To spread the load, ask the last node for the
      // ballots.
      const ids = [...nodes.ready.keys()].sort().reverse();
      try {
        if (ids.length === 0) throw noNodeReady();
        return await nodes.ready.get(ids[failures % ids.length]!)!.ballots(from, TIMEOUT_MS);
      } catch (error) {
        if (performance.now() > endMs) throw error;
        await nodes.recoverFrom(error as Error);
      }
    }
  };
  for (let next: Promise<BallotPage> | undefined = list(start); next !== undefined;) {
    const page: BallotPage = await next;
    next = page.through === '' ? undefined : list(keyAfter(page.through));
    // The caller may stop before it awaits this page.
    next?.catch(() => undefined);
    yield page;
  }
}
