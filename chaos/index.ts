/** Entry point of `fulcrum-kv/chaos`: test clusters with fault injection, and consistency checkers. */
import '../cluster/node-features.js';

export { startChaosCluster, type ChaosCluster, type StartChaosClusterOptions } from './chaos-cluster.js';
export type { ChaosTarget, Fault, Processes } from './faults/fault.js';
export { flipBits, type BitFlips, type FlipBitsOptions } from './faults/bit-flips.js';
export type { FlippedBit } from './faults/value-file-bits.js';
export { loseDisk, rollbackDisk } from './faults/disk-losses.js';
export type { ResetOptions } from './faults/link-faults.js';
export type { PlacedToxic } from './network.js';
export type { ToxiproxyKind } from './toxiproxy/toxiproxy-choice.js';
export { clockSkew, fullDisk, powerCut, slowDisk, stalledDisk, type ClockSkewOptions } from './faults/node-faults.js';
export type { StutterOptions } from '../cluster/processes/stutter.js';
export { check, renderVerdicts, type CheckOptions, type CheckResult } from './check.js';
export type { HistoryEvent, HistoryItem } from './history.js';
export { recordHistory, type RecordedClient, type RecordOptions } from './record-history.js';
export { runScenario, type RunOptions, type RunResult, type RunWatcher } from './run/run-scenario.js';
export { findScenario } from './scenario/load.js';
export type { Scenario } from './scenario/scenario.js';
