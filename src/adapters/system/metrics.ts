/** Renders metrics in the Prometheus text format, including prom-client's default process metrics. */
import type { Metric, Registry } from 'prom-client';
import type { HistogramFamily, HistogramSeries, MetricFamily, MetricsPage } from '../../ports/metrics.js';
import { droppedLines } from './line-writer.js';

/**
 * Creates the Prometheus metrics page. `collect` runs on every scrape and must always return the same metric families.
 * prom-client loads and starts its process monitoring on the first scrape, so an unscraped node has no overhead.
 */
export function createMetrics(collect: () => readonly MetricFamily[]): MetricsPage {
  let families: readonly MetricFamily[] = [];
  let opening: Promise<Registry> | undefined;
  const open = async (): Promise<Registry> => {
    const { collectDefaultMetrics, Registry } = await import('prom-client');
    const registry = new Registry();
    collectDefaultMetrics({ register: registry });
    families.forEach(({ name }, index) => registry.registerMetric(presetMetric(name, () => families[index]!)));
    return registry;
  };
  return {
    scrape: async () => {
      families = [...collect(), droppedLinesFamily()];
      opening ??= open();
      const registry = await opening;
      return { contentType: registry.contentType, text: await registry.metrics() };
    },
  };
}

function droppedLinesFamily(): MetricFamily {
  const help = 'Log lines that were dropped, because their reader was too slow or they could not be written.';
  const samples = [{ labels: {}, value: droppedLines() }];
  return { kind: 'counter', name: 'fulcrum_log_lines_dropped_total', help, samples };
}

interface PromValue {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

/** Wraps precomputed values as a prom-client metric. The registry needs only `name` and `get`. */
function presetMetric(name: string, family: () => MetricFamily): Metric {
  const get = () => {
    const now = family();
    return Promise.resolve({ name, help: now.help, type: now.kind, values: valuesOf(now), aggregator: 'sum' });
  };
  return { name, get } as unknown as Metric;
}

function valuesOf(family: MetricFamily): readonly PromValue[] {
  return family.kind === 'histogram' ? family.series.flatMap((one) => seriesValues(family, one)) : family.samples;
}

function seriesValues({ name, bounds }: HistogramFamily, series: HistogramSeries): PromValue[] {
  const { labels, count, sum } = series;
  let below = 0;
  const buckets = bounds.map((bound, index) => {
    below += series.buckets[index] ?? 0;
    return { metricName: `${name}_bucket`, labels: { ...labels, le: bound }, value: below };
  });
  return [
    ...buckets,
    { metricName: `${name}_bucket`, labels: { ...labels, le: '+Inf' }, value: count },
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ];
}
