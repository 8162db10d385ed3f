/** Compares the tables of docs/operations/monitoring.md with the alert rules and the metrics in the code. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { CacheStats, CallMetrics, ClientMetrics, NodeMetrics } from '../../src/index.js';
import { CHECKOUT } from './code-blocks.js';

const read = (path: string): string => readFileSync(join(CHECKOUT, path), 'utf8');

/** Returns the cells of a section's table rows, without the header rows. */
function rowsOf(heading: string): string[][] {
  const sections = read('docs/operations/monitoring.md').split(/^## /m);
  const rows = sections.find((section) => section.startsWith(`${heading}\n`))?.match(/(?<=^\| )`.*/gm) ?? [];
  return rows.map((row) => row.split('|').map((cell) => cell.trim().replaceAll('`', '')));
}

/** The compiler rejects an argument that lacks a field of `T` or has an extra one. */
function fieldsOf<T>(prefix: string, fields: Record<keyof T, true>): string[] {
  return Object.keys(fields).map((field) => prefix + field);
}

const documented = rowsOf('Metrics').flatMap(([names = '']) => names.split(', '));
const isPrometheus = (name: string): boolean => name.startsWith('fulcrum_');

test('the alert table has exactly the alert rules, with their severity and duration', (t) => {
  const rules = read('dashboards/alerts.yml').split('- alert: ').slice(1);
  const expected = rules.map((rule) =>
    [/^\w+/.exec(rule)?.[0], /severity: (\w+)/.exec(rule)?.[1], /^ +for: (\w+)/m.exec(rule)?.[1] ?? '0s'].join(' '),
  );
  const listed = rowsOf('Alerts').map((cells) => cells.slice(0, 3).join(' '));
  t.deepEqual(listed.sort(), expected.sort());
});

test('each alert links to a procedure', (t) => {
  for (const [name, , , , action = ''] of rowsOf('Alerts')) t.regex(action, /\]\(.+\)/, name);
});

test('the metric tables have exactly the Prometheus metrics in the source', (t) => {
  const exported = readdirSync(join(CHECKOUT, 'src'), { recursive: true, encoding: 'utf8' })
    // The names of Cassandra tables have the same prefix.
    .filter((path) => path.endsWith('.ts') && !path.startsWith(join('adapters', 'cassandra')))
    .flatMap((path) => read(join('src', path)).match(/(?<=')fulcrum_\w+(?=')/g) ?? []);
  const listed = documented.filter(isPrometheus).map((name) => name.replace(/\{.*/, ''));
  t.deepEqual(listed.sort(), [...new Set(exported)].sort());
});

test('the metric tables have exactly the fields that the SDK reports', (t) => {
  const fields = [
    ...fieldsOf<Omit<ClientMetrics, 'calls' | 'nodes'>>('', {
      attempts: true,
      retries: true,
      hedges: true,
      hedgesWon: true,
      throttled: true,
      inFlight: true,
      waiting: true,
    }),
    ...fieldsOf<CallMetrics>('calls[].', {
      operation: true,
      level: true,
      succeeded: true,
      failed: true,
      latencyMs: true,
    }),
    ...fieldsOf<NodeMetrics>('nodes[].', { node: true, connected: true, silent: true, inFlight: true, breaker: true }),
    ...fieldsOf<CacheStats>('stats.', {
      hits: true,
      refreshing: true,
      shared: true,
      revalidated: true,
      stale: true,
      misses: true,
      fallbacks: true,
      failed: true,
      hitRatio: true,
      evicted: true,
      entries: true,
      bytes: true,
    }),
  ];
  t.deepEqual(documented.filter((name) => !isPrometheus(name)).sort(), fields.sort());
});
