import { isLoopback } from '../access/insecure-bind.js';
import { hostOf } from './address.js';
import { tlsProblem } from './tls-problem.js';

/** The connection errors for a server that answers with something other than gRPC. */
const OTHER_PROTOCOL = /Protocol error|received HTTP status/;

/** An address, and the error text of the failed attempt to connect to it. */
interface FailedAddress {
  readonly address: string;
  readonly reason?: string | undefined;
}

/**
 * Adds the remedy to a sentence that says that no node could be used. Starting the cluster is a remedy only if no server
 * answered, and `fulcrum up` starts only clusters on loopback. A TLS or version problem has its own explanation.
 */
export function withStartAdvice(sentence: string, failed: readonly FailedAddress[]): string {
  const reasons = failed.map(({ reason = '' }) => reason);
  if (reasons.some((reason) => tlsProblem(reason) !== undefined || reason.includes('wire version'))) return sentence;
  if (reasons.some((reason) => OTHER_PROTOCOL.test(reason))) return `${sentence}. Use the nodes' gRPC ports`;
  const isLocal = failed.every(({ address }) => isLoopback(hostOf(address)));
  return `${sentence}. ${isLocal ? 'Start it with "fulcrum up"' : 'Start each node on its machine'}, or check the addresses`;
}
