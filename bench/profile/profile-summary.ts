/** Summarizes a CPU profile as self time by function and by file. */
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { CpuProfile } from './cpu-profiler.js';

/** The self time of a function or file, as a fraction of the process's busy time. */
interface SelfTime {
  readonly name: string;
  readonly share: number;
}

export interface ProfileSummary {
  /** Fraction of the recording during which the process was not idle. */
  readonly busyShare: number;
  readonly functions: readonly SelfTime[];
  readonly files: readonly SelfTime[];
  /** Fraction of busy time spent creating, encoding and decoding receipts (the consistency metadata in each reply). */
  readonly receipts: number;
}

const FUNCTIONS_SHOWN = 20;
const FILES_SHOWN = 12;
const IDLE = '(idle)';
const RECEIPT_FILES = ['src/core/receipt.ts', 'src/adapters/wire/columns/reply-fields.ts'];
/** Functions outside `RECEIPT_FILES` that encode or decode receipts (the consistency metadata in each reply). */
const RECEIPT_FUNCTIONS = ['gatherReceipt', 'receiptBits', '#receiptAt', 'toReceipt', 'serverMicros'];

type Frame = CpuProfile['nodes'][number]['callFrame'];

export function summarize(profile: CpuProfile): ProfileSummary {
  const frames = new Map(profile.nodes.map(({ id, callFrame }) => [id, callFrame]));
  const callers = callersOf(profile);
  const resolver = new SourceResolver();
  const functions = new Map<string, number>();
  const files = new Map<string, number>();
  let receipts = 0;
  let idle = 0;
  let total = 0;
  for (const [id, micros] of selfMicros(profile)) {
    const frame = frames.get(id);
    if (frame === undefined) continue;
    total += micros;
    if (frame.functionName === IDLE) {
      idle += micros;
      continue;
    }
    const { name, file } = named(frame, callers.get(id), resolver);
    add(functions, name, micros);
    add(files, file, micros);
    if (RECEIPT_FILES.includes(file) || RECEIPT_FUNCTIONS.includes(frame.functionName)) receipts += micros;
  }
  const busy = total - idle;
  return {
    busyShare: total === 0 ? 0 : busy / total,
    functions: largest(functions, busy, FUNCTIONS_SHOWN),
    files: largest(files, busy, FILES_SHOWN),
    receipts: busy === 0 ? 0 : receipts / busy,
  };
}

export function summaryText(title: string, { busyShare, functions, files, receipts }: ProfileSummary): string {
  const percent = (share: number): string => `${(share * 100).toFixed(1).padStart(5)} %`;
  const lines = (list: readonly SelfTime[]): string[] => list.map(({ name, share }) => `  ${percent(share)}  ${name}`);
  return [
    `${title}: busy ${percent(busyShare).trim()} of the time; of that, by function:`,
    ...lines(functions),
    'by file:',
    ...lines(files),
    `total for receipts: ${percent(receipts).trim()}`,
    '',
  ].join('\n');
}

/** Returns a frame's display name, including its source location, and its file. */
function named(frame: Frame, caller: Frame | undefined, resolver: SourceResolver): { name: string; file: string } {
  const own = frame.functionName || (frame.url === '' ? '(native)' : '(anonymous)');
  const isCalled = caller !== undefined && isNative(frame);
  const { file, line } = resolver.of(isCalled ? caller : frame);
  const name = isCalled ? `${own}, called by ${caller.functionName || '(anonymous)'}` : own;
  return file === '' ? { name, file: own } : { name: `${name} ${file}:${line}`, file };
}

/** Detects native functions, which are attributed to their caller. Pseudo-frames such as `(program)` are excluded. */
function isNative({ url, functionName }: Frame): boolean {
  return url === '' && !functionName.startsWith('(');
}

/** Maps each profile node's id to its caller's frame. */
function callersOf({ nodes }: CpuProfile): Map<number, Frame> {
  return new Map(nodes.flatMap(({ callFrame, children = [] }) => children.map((child) => [child, callFrame] as const)));
}

/** Attributes the time between two samples to the function in the first sample. */
function selfMicros({ samples = [], timeDeltas = [] }: CpuProfile): Map<number, number> {
  const micros = new Map<number, number>();
  for (const [index, id] of samples.entries()) {
    micros.set(id, (micros.get(id) ?? 0) + Math.max(0, timeDeltas[index + 1] ?? 0));
  }
  return micros;
}

function add(sums: Map<string, number>, name: string, amount: number): void {
  sums.set(name, (sums.get(name) ?? 0) + amount);
}

function largest(sums: Map<string, number>, total: number, count: number): SelfTime[] {
  return [...sums]
    .sort(([, a], [, b]) => b - a)
    .slice(0, count)
    .map(([name, micros]) => ({ name, share: micros / total }));
}

interface SourceLocation {
  /** The source path relative to the project or node_modules, or '' if the stack frame has no file. */
  readonly file: string;
  readonly line: number;
}

/** Resolves frames in this project's code to source locations, using source maps. */
class SourceResolver {
  readonly #maps = new Map<string, SourceMap | undefined>();

  of({ url, lineNumber, columnNumber }: Frame): SourceLocation {
    const isOwn = url.startsWith('file:') && !url.includes('/node_modules/');
    const map = isOwn ? this.#map(fileURLToPath(url)) : undefined;
    const entry = map?.findEntry(lineNumber, columnNumber);
    if (entry !== undefined && 'originalSource' in entry) {
      return { file: shortened(entry.originalSource), line: entry.originalLine + 1 };
    }
    return { file: shortened(url), line: lineNumber + 1 };
  }

  #map(path: string): SourceMap | undefined {
    if (!this.#maps.has(path)) this.#maps.set(path, readMap(`${path}.map`));
    return this.#maps.get(path);
  }
}

function readMap(path: string): SourceMap | undefined {
  if (!existsSync(path)) return undefined;
  return new SourceMap(JSON.parse(readFileSync(path, 'utf8')) as SourceMapPayload);
}

/** Returns the path relative to node_modules or to the project root. */
function shortened(url: string): string {
  const inPackage = url.lastIndexOf('node_modules/');
  if (inPackage >= 0) return url.slice(inPackage + 'node_modules/'.length);
  return url.replace(/^.*\/(?=(?:src|cluster|bench)\/)/, '').replace(/^(?:\.\.\/)+/, '');
}
