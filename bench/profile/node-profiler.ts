/**
 * Preloaded into node processes with NODE_OPTIONS=--import. The first SIGUSR2 starts profiling; the second stops it and
 * writes PID.cpuprofile. `--cpu-prof` is unsuitable because it includes startup.
 */
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CpuProfiler } from './cpu-profiler.js';
import { PROFILE_FOLDER_VARIABLE, PROFILE_SIGNAL, profileFile } from './profile-files.js';

const folder = process.env[PROFILE_FOLDER_VARIABLE];
let recording: CpuProfiler | undefined;

async function toggle(): Promise<void> {
  if (recording === undefined) {
    recording = new CpuProfiler();
    recording.start();
    return;
  }
  const ended = recording;
  recording = undefined;
  const path = join(folder ?? '.', profileFile(process.pid));
  await writeFile(`${path}.part`, JSON.stringify(await ended.stop()));
  await rename(`${path}.part`, path);
}

process.on(PROFILE_SIGNAL, () => void toggle());
