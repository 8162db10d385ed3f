import { etcd } from './etcd.js';
import type { Peer } from './peer.js';
import { nodeRedis, redis } from './redis.js';

/** A store with several clients has one entry for each. */
export const PEERS: readonly Peer[] = [etcd, redis, nodeRedis];
