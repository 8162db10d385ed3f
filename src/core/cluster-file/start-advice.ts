import { isLoopback } from '../access/insecure-bind.js';
import { hostOf } from './address.js';

/** Says how to start a cluster that does not answer. `fulcrum up` starts only clusters on loopback. */
export function startAdvice(addresses: readonly string[]): string {
  const isLocal = addresses.every((address) => isLoopback(hostOf(address)));
  return isLocal ? 'Start it with "fulcrum up"' : 'Start each node on its machine';
}
