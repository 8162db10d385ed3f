import { importsOf, type Import } from './imports.js';
import type { Sources } from './sources.js';

interface Layer {
  /** Layers whose files may be imported; a layer may always import its own. */
  readonly layers: readonly string[];
  /** Layers from which only types may be imported. */
  readonly types?: readonly string[];
  /** Layers whose programs may be started as processes. */
  readonly starts?: readonly string[];
  /** npm packages or scopes that may be imported. */
  readonly packages?: readonly string[];
  /** Whether Node's built-in modules may be imported. */
  readonly builtins: boolean;
}

const foundation = ['src/core', 'src/ports'];
const composed = [...foundation, 'src/node', 'src/client', 'src/adapters', 'src/edge', 'src/console', 'src/index.ts'];
const wire = [
  '@grpc',
  'grpc-health-check',
  'protobufjs',
  'level',
  'snappyjs',
  'msgpackr',
  'prom-client',
  'pino',
  'node-forge',
  'jsonc-parser',
  '@exodus',
  'tar-stream',
  'cassandra-driver',
];
const terminal = ['commander', 'cli-progress', 'cli-table3'];
const dataSources = ['csv-parse', '@streamparser', '@redis', '@exodus'];

/** The layers of docs/internals/architecture.md. chaos/, bench/ and test/ may import anything. */
const layers: Readonly<Record<string, Layer>> = {
  'src/core': { layers: [], builtins: false },
  'src/ports': { layers: ['src/core'], builtins: false },
  'src/node': { layers: foundation, builtins: false },
  'src/client': { layers: foundation, builtins: false },
  'src/adapters': { layers: foundation, packages: wire, builtins: true },
  'src/edge': {
    layers: [...foundation, 'src/client'],
    types: ['src/node'],
    packages: ['lua-redis-wasm', '@exodus'],
    builtins: true,
  },
  'src/console': { layers: [...foundation, 'src/edge'], packages: ['uplot'], builtins: true },
  'src/bin': { layers: [...composed, 'cluster', 'chaos'], packages: [...terminal, ...dataSources], builtins: true },
  'src/index.ts': { layers: composed, builtins: true },
  // Examples import Fulcrum by its package name, as users do. The other packages are for the Express and CRM examples.
  examples: {
    layers: [],
    packages: [
      'fulcrum-kv',
      'connect-redis',
      'express',
      'express-session',
      'redis',
      '@hono',
      'better-auth',
      'hono',
      'keyv',
      'zod',
    ],
    builtins: true,
  },
  cluster: { layers: [...foundation, 'src/adapters', 'src/index.ts'], starts: ['src/bin'], builtins: true },
};

const unlimited = ['chaos/', 'bench/', 'test/'];

/** Imports that the layer table does not allow, and files that belong to no layer. */
export function layerViolations(sources: Sources): string[] {
  return [...sources].flatMap(([path, text]) => {
    if (unlimited.some((folder) => path.startsWith(folder))) return [];
    const name = layerOf(path);
    if (name === undefined) return [`${path} belongs to no layer`];
    return importsOf(path, text)
      .filter((each) => !isAllowed(name, each))
      .map((each) => `${path} may not import ${each.specifier}`);
  });
}

const layerOf = (path: string): string | undefined =>
  [...Object.keys(layers), 'chaos'].find((name) => path === name || path.startsWith(`${name}/`));

function isAllowed(name: string, { specifier, file, kind }: Import): boolean {
  const layer = layers[name]!;
  if (specifier.startsWith('node:')) return layer.builtins;
  if (file === undefined) return layer.packages?.includes(specifier.split('/')[0]!) ?? false;
  const target = layerOf(file);
  if (target === undefined) return false;
  if (target === name || layer.layers.includes(target)) return true;
  const further = { types: layer.types, code: undefined, process: layer.starts }[kind];
  return further?.includes(target) ?? false;
}
