/**
 * Removes one cluster's proxies from an external Toxiproxy server when stdin closes. The parent process holds the other
 * end of stdin, so the cleanup runs even if the parent is killed.
 */
import { ClusterProxies } from './cluster-proxies.js';

const [url = '', cluster = ''] = process.argv.slice(2);

process.stdin.on('error', () => undefined);
process.stdin.once('close', () => {
  // If the server has already exited, there is nothing to clean up.
  new ClusterProxies(url, cluster).removeAll().then(
    () => process.exit(0),
    () => process.exit(1),
  );
});
process.stdin.resume();
