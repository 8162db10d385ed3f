import { FULCRUM } from './checkout.js';
import { etcd } from './etcd.js';
import { nats } from './nats.js';
import type { Peer } from './peer.js';
import { nodeRedis, redis } from './redis.js';

/** A store with several clients has one entry for each. */
export const PEERS: readonly Peer[] = [etcd, redis, nodeRedis, nats];

export const STORE_NAMES: readonly string[] = [FULCRUM, ...new Set(PEERS.map(({ name }) => name))];
