import type { GrpcServer } from '../../adapters/grpc/grpc-server.js';
import type { Node } from '../../node/node.js';

const HEALTH_PERIOD_MS = 100;

/**
 * Keeps the gRPC health status equal to the node's readiness. Returns a function that tells the clients that the node
 * is stopping, with NOT_SERVING and GOAWAY.
 */
export function publishHealth(node: Node, grpc: GrpcServer): () => void {
  let serving = false;
  const timer = setInterval(() => {
    if (node.ready() === serving) return;
    serving = !serving;
    grpc.setServing(serving);
  }, HEALTH_PERIOD_MS);
  return () => {
    clearInterval(timer);
    grpc.drain();
  };
}
