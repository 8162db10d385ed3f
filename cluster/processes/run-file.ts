/**
 * Reads and writes pid files. A node keeps run.json in its data folder from when it listens until it has shut down
 * cleanly. A foreground `fulcrum up` keeps up.json next to the cluster file. The process that makes a node
 * stutter keeps stutter.json in the node's data folder.
 */
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, dirname } from 'node:path';
import { writeFileAtomic } from '../../src/adapters/disk/private-files.js';
import { processStart, processState } from './process-state.js';
import type { ClusterFile } from '../../src/adapters/cluster-file/cluster-file.js';

/** Identifies a process that need not be a child of this one. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The process's start time, used to detect pid reuse. */
  readonly start: string;
}

export interface RunFile extends ProcessIdentity {
  readonly node: string;
  readonly incarnation: string;
  readonly address: string;
  readonly http: string;
  /** The data folder in which the file was found. */
  readonly folder: string;
}

type StoredRunFile = Omit<RunFile, 'folder'>;

interface SupervisorFile extends ProcessIdentity {
  /** The program that the supervisor runs as a node. */
  readonly nodeProgram: string;
}

/** A stuttering node runs for `runMs` of every `periodMs`. */
export interface StutterTiming {
  readonly runMs: number;
  readonly periodMs: number;
}

const RUN_FILE_NAME = 'run.json';

/** Returns the identity of the running process with this pid. */
export function processIdentity(pid: number): ProcessIdentity {
  return { pid, start: processStart(pid) ?? '' };
}

export async function writeRunFile(folder: string, run: Omit<StoredRunFile, keyof ProcessIdentity>): Promise<void> {
  const contents: StoredRunFile = { ...run, ...processIdentity(process.pid) };
  await writeFileAtomic(join(folder, RUN_FILE_NAME), `${JSON.stringify(contents, null, 2)}\n`);
}

export async function removeRunFile(folder: string): Promise<void> {
  await rm(join(folder, RUN_FILE_NAME), { force: true });
}

/** Returns the process that serves this data folder, or undefined if its run file is missing or stale. */
export function runningNode(folder: string): RunFile | undefined {
  const run = readLivePidFile(join(folder, RUN_FILE_NAME)) as StoredRunFile | undefined;
  return run && { ...run, folder };
}

export function stutterFile(folder: string): string {
  return join(folder, 'stutter.json');
}

export async function writeStutterFile(folder: string, timing: StutterTiming): Promise<void> {
  await writeFileAtomic(stutterFile(folder), `${JSON.stringify({ ...processIdentity(process.pid), ...timing })}\n`);
}

/** Returns the process that makes this data folder's node stutter, if any. */
export function runningStutter(folder: string): (ProcessIdentity & StutterTiming) | undefined {
  return readLivePidFile(stutterFile(folder)) as (ProcessIdentity & StutterTiming) | undefined;
}

/** Whether a node's process is stopped by a signal, other than for the pauses of a stutter. */
export function isPaused(pid: number, folder: string): boolean {
  return processState(pid) === 'stopped' && runningStutter(folder) === undefined;
}

/** Whether a process with this pid and start time is still running. */
export function isAlive({ pid, start }: ProcessIdentity): boolean {
  return processState(pid) !== 'gone' && processStart(pid) === start;
}

/** Returns the process that wrote this pid file, if it is still running. */
function readLivePidFile(file: string): ProcessIdentity | undefined {
  try {
    const found = JSON.parse(readFileSync(file, 'utf8')) as Partial<ProcessIdentity> | null;
    if (!Number.isInteger(found?.pid) || typeof found?.start !== 'string') return undefined;
    return isAlive(found as ProcessIdentity) ? (found as ProcessIdentity) : undefined;
  } catch {
    return undefined;
  }
}

export async function writeSupervisorFile(cluster: ClusterFile, nodeProgram: string): Promise<void> {
  const contents: SupervisorFile = { ...processIdentity(process.pid), nodeProgram };
  await writeFileAtomic(supervisorFile(cluster), `${JSON.stringify(contents)}\n`);
}

export async function removeSupervisorFile(cluster: ClusterFile): Promise<void> {
  await rm(supervisorFile(cluster), { force: true });
}

/** Returns the foreground `fulcrum up` process that supervises this cluster, if any. */
export function runningSupervisor(cluster: ClusterFile): SupervisorFile | undefined {
  return readLivePidFile(supervisorFile(cluster)) as SupervisorFile | undefined;
}

function supervisorFile(cluster: ClusterFile): string {
  return join(dirname(cluster.file), 'up.json');
}
