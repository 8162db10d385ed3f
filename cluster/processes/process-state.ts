/** Queries the operating system for the state and start time of a process. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** `stopped` means paused by SIGSTOP. A zombie process counts as `gone`. */
export type ProcessState = 'running' | 'stopped' | 'gone';

const linux = process.platform === 'linux';

export function processState(pid: number): ProcessState {
  const state = linux ? procStat(pid)?.[0] : ps(pid, 'state=');
  if (state === undefined || state === '' || /^[ZX]/.test(state)) return 'gone';
  return /^T/i.test(state) ? 'stopped' : 'running';
}

/** Returns the process's start time, used to detect pid reuse, or undefined if there is no such process. */
export function processStart(pid: number): string | undefined {
  if (!linux) return ps(pid, 'lstart=');
  // The start time is field 22 of /proc/PID/stat. It counts clock ticks since boot, so the result includes the boot ID.
  const ticks = procStat(pid)?.[19];
  return ticks === undefined ? undefined : `${bootId()}-${ticks}`;
}

/** Returns the fields of /proc/PID/stat after the command name (field 2), which may contain spaces. */
function procStat(pid: number): readonly string[] | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    return text.slice(text.lastIndexOf(')') + 2).split(' ');
  } catch {
    return undefined;
  }
}

function bootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim().slice(0, 8);
  } catch {
    return 'boot';
  }
}

function ps(pid: number, field: string): string | undefined {
  try {
    const text = execFileSync('ps', ['-o', field, '-p', String(pid)], { stdio: ['ignore', 'pipe', 'ignore'] });
    return text.toString().trim() || undefined;
  } catch {
    return undefined;
  }
}
