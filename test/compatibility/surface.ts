/** Lists the public names of a release, one per line. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import protobuf from 'protobufjs';
import { waitUntil } from '../../cluster/processes/wait.js';
import { terminate, type Release } from './release.js';

/** The functions that list each kind of public name. Each key is also the name of that kind's snapshot file. */
export const SURFACES: Readonly<Record<string, (release: Release) => string[] | Promise<string[]>>> = {
  exports: runtimeExports,
  commands: (release) => commandsAndFlags(async (path) => (await release.run(...path, '--help')).stdout),
  proto: protoDefinitions,
  metrics: metricsAndLabels,
};

async function runtimeExports(release: Release): Promise<string[]> {
  const lines = [...release.entries.keys()];
  for (const [entry, file] of release.entries) {
    if (!file.endsWith('.js')) continue;
    for (const [name, value] of Object.entries(await release.load(entry)))
      lines.push(`${entry} ${name} ${typeof value}`);
  }
  return lines;
}

/**
 * Lists the CLI's commands and flags from the first column of `--help`, ignoring the names of argument placeholders.
 */
export async function commandsAndFlags(
  helpOf: (path: readonly string[]) => string | Promise<string>,
  path: readonly string[] = [],
): Promise<string[]> {
  const help = await helpOf(path);
  const terms = (heading: RegExp): string[] => {
    const sections = help.split('\n\n').filter((text) => heading.test(text));
    return sections.join('\n').match(/(?<=^ {2})\S+( \S+)*/gm) ?? [];
  };
  const command = ['fulcrum', ...path].join(' ');
  const lines = terms(/^Options:\n/).flatMap((term) =>
    term.match(/(?<=^|, )-[\w-]+/g)!.map((flag) => `${command} ${flag}${/[<[]/.test(term) ? ' VALUE' : ''}`),
  );
  // The top-level help groups its commands under task headings.
  const commandHeading = path.length === 0 ? /^(?!Options|Exit codes).+:\n/ : /^Commands:\n/;
  for (const name of terms(commandHeading).map((term) => term.split(/[ |]/)[0]!)) {
    if (name !== 'help') lines.push(...(await commandsAndFlags(helpOf, [...path, name])));
  }
  return lines;
}

function protoDefinitions(release: Release): string[] {
  const folder = join(release.folder, 'proto');
  const files = readdirSync(folder).filter((name) => name.endsWith('.proto'));
  return [
    ...definitionsIn(
      new protobuf.Root().loadSync(
        files.map((name) => join(folder, name)),
        { keepCase: true },
      ),
    ),
  ];
}

function* definitionsIn(item: protobuf.ReflectionObject): Generator<string> {
  const name = item.fullName.slice(1);
  if (item instanceof protobuf.Enum) {
    for (const [value, number] of Object.entries(item.values)) yield `${name}.${value} = ${number}`;
  } else if (item instanceof protobuf.Type) {
    for (const field of item.fieldsArray) {
      yield `${name}.${field.name} = ${field.id} ${field.map ? 'map of ' : ''}${field.type}${field.repeated ? '[]' : ''}`;
    }
  } else if (item instanceof protobuf.Service) {
    const message = (type: string, isStream = false): string => (isStream ? `stream ${type}` : type);
    for (const rpc of item.methodsArray) {
      yield `${name}/${rpc.name}(${message(rpc.requestType, rpc.requestStream)}) ${message(rpc.responseType, rpc.responseStream)}`;
    }
  }
  if (item instanceof protobuf.Namespace) for (const nested of item.nestedArray) yield* definitionsIn(nested);
}

/** Lists the Prometheus metrics by scraping real nodes and a gateway after a write and a read. */
async function metricsAndLabels(release: Release): Promise<string[]> {
  await using cluster = await release.startCluster({ nodes: 2, counterfactuals: 0 });
  const client = await cluster.connect({ timeoutMs: 30_000 });
  await client.put('key', 'value');
  await client.get('key');
  const gateway = release.spawn('gateway', '--cluster', cluster.file, '--port', '0', '--json');
  try {
    let url: string | undefined;
    for await (const line of createInterface(gateway.stdout)) {
      url = /"url": ?"([^"]+)"/.exec(line)?.[1];
      if (url !== undefined) break;
    }
    if (url === undefined) throw new Error('The gateway exited without printing its URL.');
    await (await fetch(`${url}/kv/key`)).text();
    const urls = [url, ...cluster.nodes.map(({ http }) => `http://${http}`)];
    const scrape = async (): Promise<string[]> => {
      const pages = await Promise.all(urls.map(async (base) => (await fetch(`${base}/metrics`)).text()));
      return pages.flatMap(metricsIn);
    };
    // This gauge has no samples until the nodes have exchanged heartbeats.
    await waitUntil(async () => (await scrape()).includes('fulcrum_peer_clock_offset_seconds{peer}'), 240_000);
    return await scrape();
  } finally {
    await terminate(gateway);
  }
}

function metricsIn(page: string): string[] {
  const labels = [...page.matchAll(/^(fulcrum_\w+)(\{.*\})/gm)].flatMap(([, name, pairs]) =>
    (pairs!.match(/(?<=[{,])\w+(?==")/g) ?? []).map((label) => `${name}{${label}}`),
  );
  return [...(page.match(/(?<=^# TYPE )fulcrum_.*/gm) ?? []), ...labels];
}
