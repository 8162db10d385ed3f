/**
 * Stands in for kubectl and a cluster, for the commands of the manual. It runs each pod as a Podman container with the
 * manifest's command, environment, volumes and security context, and a new address. It runs no probes.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { chownSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { manifestsIn, type Manifest, type PodSpec } from './manifests.js';

interface Cluster {
  lastAddress: number;
  readonly namespaces: string[];
  /** Keyed by container name. `names` are the fully qualified DNS names. */
  readonly pods: Record<string, { readonly address: string; readonly names: readonly string[] }>;
  statefulSet?: Manifest;
}

const ROOT = join(process.env['FOLDER']!, 'kubernetes');
const STATE = join(ROOT, 'state.json');
const GROUP = 1000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    namespace: { type: 'string', short: 'n', default: 'default' },
    filename: { type: 'string', short: 'f' },
    output: { type: 'string', short: 'o' },
    replicas: { type: 'string' },
    'dry-run': { type: 'string' },
    'from-file': { type: 'string', multiple: true, default: [] },
    'from-literal': { type: 'string', multiple: true, default: [] },
  },
});
const { namespace } = values;
const [verb, kind = '', ...rest] = positionals;
const cluster: Cluster = existsSync(STATE)
  ? (JSON.parse(readFileSync(STATE, 'utf8')) as Cluster)
  : { lastAddress: 1, namespaces: [], pods: {} };

if (verb === 'exec') process.exit(podman('exec', `${namespace}.${kind}`, ...rest));
else if (verb === 'logs') process.exit(podman('logs', `${namespace}.${kind}`));
else if (verb === 'create' && kind === 'namespace') createNamespace(rest[0]!);
else if (verb === 'create' && kind === 'secret') createSecret(rest[1]!);
else if (verb === 'replace') writeSecret(...(JSON.parse(readFileSync(0, 'utf8')) as Parameters<typeof writeSecret>));
else if (verb === 'apply') manifestsIn(values.filename!).forEach(apply);
else if (verb === 'scale') scale(Number(values.replicas));
else if (verb === 'delete' && kind === 'pvc') rmSync(join(ROOT, namespace, rest[0]!), { recursive: true });
else if (verb === 'delete' && kind === 'pod') replacePod(rest[0]!);
else throw new Error(`The stand-in lacks this command: ${positionals.join(' ')}`);

function podman(...args: string[]): number {
  return spawnSync('podman', args, { stdio: 'inherit' }).status ?? 1;
}

function createNamespace(name: string): void {
  if (cluster.namespaces.length === 0) execFileSync('podman', ['network', 'create', '--subnet=10.90.0.0/24', 'pods']);
  mkdirSync(join(ROOT, name), { recursive: true });
  cluster.namespaces.push(name);
  publish();
}

function createSecret(name: string): void {
  const files = [
    ...values['from-file'].map((file) => [basename(file), readFileSync(file, 'utf8')]),
    ...values['from-literal'].map((pair) => pair.split(/=(.*)/)),
  ];
  const folder = join(ROOT, namespace, name);
  if (values['dry-run'] === undefined) writeSecret(folder, files);
  else process.stdout.write(JSON.stringify([folder, files]));
}

function writeSecret(folder: string, files: string[][]): void {
  mkdirSync(folder, { recursive: true });
  for (const [name = '', content = ''] of files) {
    writeFileSync(join(folder, name), content, { mode: 0o440 });
    chownSync(join(folder, name), 0, GROUP);
  }
}

function apply(manifest: Manifest): void {
  if (manifest.kind === 'Pod') startPod(manifest.metadata.name, manifest.spec, []);
  if (manifest.kind !== 'StatefulSet') return;
  cluster.statefulSet = manifest;
  scale(manifest.spec.replicas);
}

function scale(replicas: number): void {
  const { metadata, spec } = cluster.statefulSet!;
  const service = `${spec.serviceName}.${namespace}.svc.cluster.local`;
  for (let index = 0; index < Math.max(replicas, spec.replicas); index += 1) {
    const pod = `${metadata.name}-${index}`;
    if (index >= replicas) stopPod(pod);
    else if (!(`${namespace}.${pod}` in cluster.pods))
      startPod(pod, spec.template.spec, [`${pod}.${service}`, service]);
  }
  spec.replicas = replicas;
  publish();
}

function replacePod(pod: string): void {
  stopPod(pod);
  scale(cluster.statefulSet!.spec.replicas);
}

function stopPod(pod: string): void {
  execFileSync('podman', ['rm', '--force', '--time=60', `${namespace}.${pod}`]);
  delete cluster.pods[`${namespace}.${pod}`];
  publish();
}

function startPod(pod: string, spec: PodSpec, names: readonly string[]): void {
  const [container] = spec.containers;
  const { runAsUser, runAsGroup } = spec.securityContext;
  const { readOnlyRootFilesystem, allowPrivilegeEscalation, capabilities } = container.securityContext;
  const address = `10.90.0.${(cluster.lastAddress += 1)}`;
  cluster.pods[`${namespace}.${pod}`] = { address, names };
  publish();
  execFileSync('podman', [
    'run',
    '--detach',
    `--name=${namespace}.${pod}`,
    `--hostname=${pod}`,
    `--restart=${spec.restartPolicy === 'Never' ? 'no' : 'always'}`,
    `--network=pods:ip=${address}`,
    '--no-hosts',
    `--volume=${join(ROOT, namespace, 'hosts')}:/etc/hosts:ro`,
    `--user=${runAsUser}:${runAsGroup}`,
    `--read-only=${readOnlyRootFilesystem}`,
    '--read-only-tmpfs=false',
    `--security-opt=no-new-privileges=${!allowPrivilegeEscalation}`,
    `--cap-drop=${capabilities.drop.join(',')}`,
    ...container.volumeMounts.map(({ name, mountPath }) => `--volume=${mountOf(pod, spec, name, mountPath)}`),
    ...[...environmentOf(spec)].map(([name, value]) => `--env=${name}=${value}`),
    `--entrypoint=${JSON.stringify(container.command)}`,
    container.image,
    ...(container.args ?? []),
  ]);
}

function mountOf(pod: string, { volumes }: PodSpec, name: string, path: string): string {
  const secret = volumes.find((volume) => volume.name === name)?.secret;
  if (secret !== undefined) return `${join(ROOT, namespace, secret.secretName)}:${path}:ro`;
  const folder = join(ROOT, namespace, `${name}-${pod}`);
  // As with fsGroup, root owns the volume and the group can write it.
  execFileSync('install', ['-d', '-g', String(GROUP), '-m', '2775', folder]);
  return `${folder}:${path}`;
}

function environmentOf({ containers: [{ env = [] }] }: PodSpec): Map<string, string> {
  const known = new Map<string, string>();
  for (const { name, value = '', valueFrom } of env) {
    const secret = valueFrom?.secretKeyRef;
    if (secret !== undefined) known.set(name, readFileSync(join(ROOT, namespace, secret.name, secret.key), 'utf8'));
    else if (valueFrom?.fieldRef?.fieldPath === 'metadata.namespace') known.set(name, namespace);
    else
      known.set(
        name,
        value.replaceAll(/\$\((\w+)\)/g, (text, other: string) => known.get(other) ?? text),
      );
  }
  return known;
}

/** Saves the state, and gives each namespace the names that its DNS search path would resolve. */
function publish(): void {
  writeFileSync(STATE, JSON.stringify(cluster));
  for (const viewer of cluster.namespaces) {
    const domains = ['', `.${viewer}.svc.cluster.local`, '.svc.cluster.local', '.cluster.local'];
    const formsOf = (name: string): string[] =>
      domains.filter((domain) => name.endsWith(domain)).map((domain) => name.slice(0, name.length - domain.length));
    const lines = Object.values(cluster.pods).map(({ address, names }) =>
      [address, ...names.flatMap(formsOf)].join(' '),
    );
    // Overwritten in place with a fixed length, so that a running pod never reads an empty file.
    const file = join(ROOT, viewer, 'hosts');
    writeFileSync(file, `${lines.join('\n')}\n`.padEnd(4_096), { flag: existsSync(file) ? 'r+' : 'w' });
  }
}
