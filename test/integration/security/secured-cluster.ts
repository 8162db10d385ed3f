/** Test fixture: a single node that requires client certificates and stores one key. */
import type { ExecutionContext } from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { Authority, certificateFolder } from '../edge/certificates.js';

/** Starts the cluster and stops it at test teardown. */
export async function securedCluster(t: ExecutionContext): Promise<{ authority: Authority; cluster: LocalCluster }> {
  t.timeout(120_000);
  const authority = await Authority.make('ours');
  const files = await certificateFolder(authority, ['n1']);
  t.teardown(() => files.remove());
  const cluster = await startCluster({ nodes: 1, tls: files.tls });
  t.teardown(() => cluster.stop());
  await (await cluster.connect()).put('shop/1', 'carrots');
  return { authority, cluster };
}
