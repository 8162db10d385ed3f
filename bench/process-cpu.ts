/** Reads the CPU time of processes and the machine's CPU steal time. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** Linux reports CPU time in ticks of USER_HZ, which is 100 per second on every platform that Node runs on. */
const MICROS_PER_TICK = 10_000;

/** Returns a process's user plus system time in microseconds, or null if it cannot be read. */
export function cpuMicrosOf(pid: number): number | null {
  if (pid === process.pid) return ownCpuMicros();
  try {
    if (process.platform === 'linux') return parseProcStat(readFileSync(`/proc/${pid}/stat`, 'utf8'));
    return parsePsTime(execFileSync('ps', ['-o', 'time=', '-p', String(pid)], { encoding: 'utf8' }));
  } catch {
    return null;
  }
}

/** Like {@link cpuMicrosOf}, for the thread that runs the event loop. Needs Linux. */
export function mainThreadMicrosOf(pid: number): number | null {
  try {
    return parseProcStat(readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8'));
  } catch {
    return null;
  }
}

/**
 * Sums utime and stime (fields 14 and 15 in proc(5)). Parsing starts after the name, which may contain spaces and
 * parentheses.
 */
export function parseProcStat(text: string): number | null {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const ticks = Number(fields[11]) + Number(fields[12]);
  return Number.isFinite(ticks) ? ticks * MICROS_PER_TICK : null;
}

/** Returns the machine's total CPU steal time in microseconds, or null if unavailable. */
export function stolenMicros(): number | null {
  return process.platform === 'linux' ? parseStolen(readFileSync('/proc/stat', 'utf8')) : null;
}

/** Parses steal time, the eighth number on the first line of /proc/stat. */
export function parseStolen(text: string): number | null {
  const ticks = Number(text.split('\n')[0]!.split(/ +/)[8]);
  return Number.isFinite(ticks) ? ticks * MICROS_PER_TICK : null;
}

/** Converts the `ps` time format `[[dd-]hh:]mm:ss[.cc]` to microseconds. */
export function parsePsTime(text: string): number | null {
  const match = /^\s*(?:(?:(\d+)-)?(\d+):)?(\d+):(\d+(?:\.\d+)?)\s*$/.exec(text);
  if (match === null) return null;
  const [days, hours, minutes, seconds] = match.slice(1).map((part: string | undefined) => Number(part ?? 0));
  return Math.round((((days! * 24 + hours!) * 60 + minutes!) * 60 + seconds!) * 1_000_000);
}

function ownCpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
