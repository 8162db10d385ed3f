/** Names shared by the benchmark and the profiler that it preloads into nodes. */
export const PROFILE_FOLDER_VARIABLE = 'FULCRUM_BENCH_PROFILE_FOLDER';
export const PROFILE_SIGNAL = 'SIGUSR2';

export function profileFile(pid: number): string {
  return `${pid}.cpuprofile`;
}
