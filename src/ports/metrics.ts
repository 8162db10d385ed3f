/** Metric types, following the Prometheus data model. */
export type Labels = Readonly<Record<string, string>>;

export type MetricFamily = CounterFamily | GaugeFamily | HistogramFamily;

interface MetricFamilyBase {
  /** The metric name, with its unit as a suffix. */
  readonly name: string;
  readonly help: string;
}

/** A value that only increases until the process restarts. */
interface CounterFamily extends MetricFamilyBase {
  readonly kind: 'counter';
  readonly samples: readonly Sample[];
}

interface GaugeFamily extends MetricFamilyBase {
  readonly kind: 'gauge';
  readonly samples: readonly Sample[];
}

export interface HistogramFamily extends MetricFamilyBase {
  readonly kind: 'histogram';
  /** Upper bounds of the buckets, in ascending order. */
  readonly bounds: readonly number[];
  readonly series: readonly HistogramSeries[];
}

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

export interface HistogramSeries {
  readonly labels: Labels;
  readonly count: number;
  readonly sum: number;
  /** Non-cumulative counts for each bound, plus an overflow bucket. */
  readonly buckets: readonly number[];
}

/** Renders the body of the /metrics endpoint. */
export interface MetricsPage {
  scrape(): Promise<{ readonly contentType: string; readonly text: string }>;
}
