/**
 * Runs the SDK conformance suite as an unprivileged user whose token grants access to some key prefixes only. The
 * client is given one address and must discover the other three nodes. No node holds every key.
 */
import { startCluster } from '../../../cluster/index.js';
import { connect, type FulcrumError } from '../../../src/index.js';
import { until } from '../../until.js';
import { testConnectionMode } from './suite.js';

const PREFIXES = 'abcdefghijklmnopqrstuvwxyz'.split('');

async function requiresToken(address: string): Promise<boolean> {
  try {
    await (await connect({ nodes: [address], discover: false })).close();
    return false;
  } catch (error) {
    return (error as FulcrumError).code === 'UNAUTHENTICATED';
  }
}

testConnectionMode(async (onEnd) => {
  const cluster = await startCluster({ nodes: 4 });
  onEnd(() => cluster.stop());
  const token = await (await cluster.admin()).addUser('app', { read: PREFIXES, write: PREFIXES });
  for (const address of cluster.addresses) await until(() => requiresToken(address));
  return { nodes: cluster.addresses.slice(0, 1), token };
});
