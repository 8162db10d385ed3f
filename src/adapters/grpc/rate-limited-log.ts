/** Logs invalid client input with a rate limit per host, and counts the suppressed lines. */
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import { peerHost } from './client-identity.js';

/** Maximum log lines per host and period. */
const LINES_MAX = 5;
const PERIOD_MS = 60_000;
/** Hosts beyond this number share one rate limit. */
const HOSTS_MAX = 1_000;

interface HostLogWindow {
  readonly sinceMs: number;
  lines: number;
  /** Lines suppressed since the last logged line. */
  leftOut: number;
}

export class RateLimitedLog {
  readonly #hosts = new Map<string, HostLogWindow>();

  constructor(
    private readonly log: Log,
    private readonly clock: Clock,
  ) {}

  /** `remote` is the caller's host:port. */
  warn(remote: string, fields: object, message: string): void {
    this.#write('warn', remote, fields, message);
  }

  error(remote: string, fields: object, message: string): void {
    this.#write('error', remote, fields, message);
  }

  #write(level: 'warn' | 'error', remote: string, fields: object, message: string): void {
    const host = this.#windowForHost(peerHost(remote));
    if (host.lines === LINES_MAX) {
      host.leftOut += 1;
      return;
    }
    host.lines += 1;
    const more = host.leftOut === 0 ? {} : { leftOut: host.leftOut };
    host.leftOut = 0;
    this.log[level]({ remote, ...fields, ...more }, message);
  }

  #windowForHost(name: string): HostLogWindow {
    const nowMs = this.clock.monotonicMs();
    if (this.#hosts.size >= HOSTS_MAX && !this.#hosts.has(name)) this.#evictExpiredHosts(nowMs);
    const key = this.#hosts.size < HOSTS_MAX || this.#hosts.has(name) ? name : '';
    const known = this.#hosts.get(key);
    if (known !== undefined && nowMs - known.sinceMs < PERIOD_MS) return known;
    const host = { sinceMs: nowMs, lines: 0, leftOut: known?.leftOut ?? 0 };
    this.#hosts.set(key, host);
    return host;
  }

  #evictExpiredHosts(nowMs: number): void {
    for (const [name, { sinceMs }] of this.#hosts) if (nowMs - sinceMs >= PERIOD_MS) this.#hosts.delete(name);
  }
}
