/** Entry point of `fulcrum-kv/cluster`, which starts real multi-process clusters for your tests. */
import './node-features.js';

export { startCluster, type StartClusterOptions } from './start-cluster.js';
export type { AddNodeOptions, ClusterNode, LocalCluster } from './local-cluster.js';
export type { TlsFiles } from '../src/core/cluster-file/topology.js';
