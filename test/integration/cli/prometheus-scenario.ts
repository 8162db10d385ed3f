/**
 * Scrapes a cluster with real Prometheus and the shipped configuration, and prints what Prometheus reports at each step.
 * prometheus.release.test.ts runs this program in a network namespace, with a temporary folder as its argument.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startCluster } from '../../../cluster/index.js';
import { nextFreePort } from '../../../cluster/processes/ports.js';
import { CHECKOUT } from '../../docs/code-blocks.js';
import { until } from '../../until.js';
import { Authority, certificateFolder } from '../edge/certificates.js';

const folder = process.argv[2]!;
const authority = await Authority.make('ours');
const { tls } = await certificateFolder(authority, ['n1', 'n2', 'n3']);
await using cluster = await startCluster({ nodes: 3, tls });
const addUser = ['user', 'add', 'prometheus', '--read', 'unused/', '--cluster', cluster.file];
const token = execFileSync(process.execPath, [join(CHECKOUT, 'src/bin/fulcrum.mjs'), ...addUser]);

const [configFile, tokenFile] = [join(folder, 'prometheus.yml'), join(folder, 'fulcrum.token')];
await cp(join(CHECKOUT, 'dashboards'), folder, { recursive: true });
const targets = `targets: ${JSON.stringify(cluster.nodes.map(({ http }) => http))}`;
await writeFile(configFile, (await readFile(configFile, 'utf8')).replace(/targets: \[.*\]/, targets));
await writeFile(join(folder, 'ca.pem'), authority.pem);
await writeFile(tokenFile, 'prometheus:wrong\n');

const address = `127.0.0.1:${await nextFreePort(9090, new Set(), '127.0.0.1')}`;
const prometheus = spawn(
  'prometheus',
  [`--config.file=${configFile}`, `--storage.tsdb.path=${join(folder, 'data')}`, `--web.listen-address=${address}`],
  { stdio: ['ignore', 'ignore', 'inherit'] },
);
const exited = once(prometheus, 'exit');

async function api<T>(path: string): Promise<T> {
  return ((await (await fetch(`http://${address}/api/v1/${path}`)).json()) as { data: T }).data;
}

/** Waits until every node has been scraped again, and returns the results. */
function nextScrapes(): Promise<string[]> {
  const sinceMs = Date.now();
  return until(async () => {
    type Target = Record<'health' | 'lastError' | 'lastScrape', string>;
    const { activeTargets } = await api<{ activeTargets: Target[] }>('targets');
    const scraped = activeTargets.filter(({ lastScrape }) => Date.parse(lastScrape) > sinceMs);
    return scraped.length === 3 && scraped.map(({ health, lastError }) => lastError || health);
  });
}

async function outageAlerts(): Promise<string[]> {
  const { alerts } = await api<{ alerts: { state: string; labels: { alertname: string } }[] }>('alerts');
  const outages = alerts.filter(({ labels }) => /(Node|Cluster)Down/.test(labels.alertname));
  return outages.map(({ labels, state }) => `${labels.alertname} ${state}`).sort();
}

try {
  await until(async () => (await fetch(`http://${address}/-/ready`).catch(() => undefined))?.ok);
  const wrongToken = await nextScrapes();
  await writeFile(tokenFile, token);
  const rightToken = await nextScrapes();
  await until(async () => (await outageAlerts()).length === 0);
  await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id)));
  await until(async () => (await outageAlerts()).filter((alert) => alert.endsWith('firing')).length >= 4);
  process.stdout.write(JSON.stringify({ wrongToken, rightToken, stopped: await outageAlerts() }));
} finally {
  prometheus.kill();
  await exited;
}
