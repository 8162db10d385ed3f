/** Renders the edge cache dashboard: a self-refreshing HTML page without scripts or external resources. */
import type { NearCache } from '../../../client/cache/near-cache.js';
import { SLICE_MS, type AgeBand, type CacheReport, type OutcomeCounts, type Quantiles } from './cache-analytics.js';
import { bytesText } from '../../format-bytes.js';
import type { Freshness } from '../cache-directives.js';
import type { HotKey } from './hot-keys.js';

/** The content security policy allows only inline styles. */
export const PAGE_HEADERS: Readonly<Record<string, string>> = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy':
    "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-store',
};

const REFRESH_SECONDS = 2;
const [WIDTH, HEIGHT] = [900, 160];

const STYLE = `
:root { color-scheme: light dark; --hit: #2a9d8f; --validated: #e9c46a; --fetched: #6d8ec7; --failed: #d1495b; }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
h1 { font-size: 1.4rem; } h2 { font-size: 1.05rem; margin-top: 2rem; }
dl { display: flex; flex-wrap: wrap; gap: 1rem 2.5rem; } dt { opacity: 0.7; } dd { margin: 0; font-size: 1.6rem; }
table { border-collapse: collapse; width: 100%; } th, td { text-align: left; padding: 0.2rem 0.8rem 0.2rem 0; }
td.n, th.n { text-align: right; font-variant-numeric: tabular-nums; } tr { border-bottom: 1px solid #8884; }
svg { width: 100%; height: auto; } svg text { font-size: 11px; fill: currentColor; } .key { overflow-wrap: anywhere; }
.hit { fill: var(--hit); } .validated { fill: var(--validated); } .fetched { fill: var(--fetched); } .failed { fill: var(--failed); }
i { display: inline-block; width: 0.8em; height: 0.8em; margin: 0 0.3em 0 1em; }
i.hit { background: var(--hit); } i.validated { background: var(--validated); }
i.fetched { background: var(--fetched); } i.failed { background: var(--failed); }`;

export function cachePage(report: CacheReport, freshness: Freshness, cache: Pick<NearCache, 'stats'>): string {
  const { entries, bytes, evicted } = cache.stats;
  const figures: [string, string][] = [
    ['hit ratio', percent(report.hitRatio)],
    ['byte hit ratio', percent(report.byteHitRatio)],
    ['cluster traffic saved', bytesText(report.bytesSaved)],
    ['hit latency, p50 / p99', latency(report.latency.given)],
    ['miss latency, p50 / p99', latency(report.latency.asked)],
    ['cached', `${entries} values, ${bytesText(bytes)}, ${evicted} evicted`],
  ];
  return `<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Fulcrum edge cache</title>
<meta http-equiv="refresh" content="${REFRESH_SECONDS}"><meta name="viewport" content="width=device-width">
<style>${STYLE}</style></head><body><h1>Edge cache</h1>
<p>${escapeHtml(freshness.cacheControl)}. Raw data: <a href="cache">/cache</a>, <a href="metrics">/metrics</a>.</p>
<dl>${figures.map(([name, value]) => `<div><dt>${name}</dt><dd>${value}</dd></div>`).join('')}</dl>
<h2>The last five minutes</h2>${timeline(report.timeline)}
<h2>Reads by outcome</h2>${renderOutcomes(report.lookups)}
<h2>Changes by cache age</h2><p>Share of revalidations that found a changed value. A longer max-age would have served those values stale.</p>${renderAgeBands(report.ages)}
<h2>Most read prefixes</h2>${renderHotKeys(report.prefixes)}<h2>Most read keys</h2>${renderHotKeys(report.keys)}</body></html>
`;
}

const TIMELINE_SERIES: readonly { readonly name: string; readonly of: (counts: OutcomeCounts) => number }[] = [
  { name: 'hit', of: ({ hit, refreshing }) => hit + refreshing },
  { name: 'validated', of: ({ revalidated }) => revalidated },
  { name: 'fetched', of: ({ miss, changed, shared, bypass }) => miss + changed + shared + bypass },
  { name: 'failed', of: ({ failed, fallback }) => failed + fallback },
];

function timeline(slices: readonly OutcomeCounts[]): string {
  const sums = slices.map((counts) => TIMELINE_SERIES.map(({ of }) => of(counts)));
  const max = Math.max(1, ...sums.map((parts) => parts.reduce((sum, part) => sum + part, 0)));
  const step = WIDTH / slices.length;
  const bars = sums.flatMap((parts, index) => {
    let bottom = HEIGHT;
    return parts.map((part, group) => {
      const height = (part / max) * HEIGHT;
      bottom -= height;
      return rectangle(TIMELINE_SERIES[group]!.name, index * step + 1, bottom, step - 2, height);
    });
  });
  const legend = TIMELINE_SERIES.map(({ name }) => `<i class="${name}"></i>${name}`).join('');
  const label = `Reads in the last five minutes; at most ${max} in ${SLICE_MS / 1_000} seconds`;
  return `<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${label}">${bars.join('')}<text x="4" y="12">${max} in ${SLICE_MS / 1_000} s</text></svg><p>${legend}</p>`;
}

function rectangle(name: string, x: number, y: number, width: number, height: number): string {
  if (height === 0) return '';
  const [left, top, high] = [x, y, height].map((value) => value.toFixed(1));
  return `<rect class="${name}" x="${left}" y="${top}" width="${width.toFixed(1)}" height="${high}"/>`;
}

const OUTCOME_DESCRIPTIONS: Readonly<Record<keyof OutcomeCounts, string>> = {
  hit: 'fresh, served from the cache',
  refreshing: 'stale, served while refreshing in the background',
  shared: 'joined a read already in flight',
  revalidated: 'confirmed unchanged by the cluster',
  changed: 'replaced by a newer value from the cluster',
  miss: 'not cached, fetched from the cluster',
  fallback: 'stale, served because the cluster was unavailable',
  bypass: 'the request specified no-store',
  failed: 'ended in an error',
};

function renderOutcomes(counts: OutcomeCounts): string {
  const all = Object.values(counts).reduce((sum, count) => sum + count, 0);
  const rows = (Object.keys(OUTCOME_DESCRIPTIONS) as (keyof OutcomeCounts)[]).map((name) => [
    cell(name),
    numericCell(String(counts[name])),
    numericCell(all === 0 ? '–' : percent(counts[name] / all)),
    cell(OUTCOME_DESCRIPTIONS[name]),
  ]);
  return table([headerCell('outcome'), numericHeaderCell('reads'), numericHeaderCell('share'), headerCell('')], rows);
}

function renderAgeBands(bands: readonly AgeBand[]): string {
  const rows = bands
    .filter(({ asked }) => asked > 0)
    .map(({ upToMs, asked, changed }) => [
      cell(upToMs === null ? 'older' : `up to ${duration(upToMs)}`),
      numericCell(String(asked)),
      numericCell(String(changed)),
      numericCell(percent(changed / asked)),
    ]);
  return table(
    [headerCell('age'), numericHeaderCell('revalidations'), numericHeaderCell('changed'), numericHeaderCell('share')],
    rows,
  );
}

function renderHotKeys(keys: readonly HotKey[]): string {
  const rows = keys.map(({ name, count, error, given }) => [
    `<td class="key">${escapeHtml(name)}</td>`,
    numericCell(error === 0 ? String(count) : `${count - error} to ${count}`),
    numericCell(percent(count === error ? 0 : given / (count - error))),
  ]);
  return table([headerCell('name'), numericHeaderCell('reads'), numericHeaderCell('hit ratio')], rows);
}

function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return '<p>No data yet.</p>';
  return `<table><tr>${heads.join('')}</tr>${rows.map((cells) => `<tr>${cells.join('')}</tr>`).join('')}</table>`;
}

const headerCell = (text: string): string => `<th>${text}</th>`;
const numericHeaderCell = (text: string): string => `<th class="n">${text}</th>`;
const cell = (text: string): string => `<td>${escapeHtml(text)}</td>`;
const numericCell = (text: string): string => `<td class="n">${escapeHtml(text)}</td>`;

function percent(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}

function latency(quantiles: Quantiles | undefined): string {
  if (quantiles === undefined) return '–';
  const { p50Ms, p99Ms } = quantiles;
  return `${twoDigits(p50Ms)} / ${twoDigits(p99Ms)} ms`;
}

function twoDigits(value: number): string {
  return value >= 10 ? value.toFixed(0) : value.toPrecision(2);
}

function duration(milliseconds: number): string {
  return milliseconds < 1_000 ? `${milliseconds} ms` : `${milliseconds / 1_000} s`;
}

/** Escapes HTML. Keys are untrusted input. */
function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
