/** A gRPC client that injects clock and disk faults into a node (proto/chaos.proto). */
import { Client, type ServiceError } from '@grpc/grpc-js';
import { FulcrumError } from '../../../core/errors.js';
import type { ChaosState, ClockFault, DiskFault } from '../../../ports/chaos.js';
import type { Credentials } from '../../../ports/tls.js';
import { fromGrpc, describeGrpcError } from '../grpc-errors.js';
import { CHAOS_SERVICE } from '../grpc-services.js';
import { createDialer } from '../tls.js';
import { runAfterDnsLookup, channelTarget } from './channel-target.js';

const CALL_TIMEOUT_MS = 5_000;

/** Makes one call on a new connection, in plaintext without `credentials`. Failures reject with a FulcrumError. */
function call(
  address: string,
  method: string,
  request: object,
  credentials: Credentials | undefined,
): Promise<ChaosState> {
  const { path, requestSerialize, responseDeserialize } = CHAOS_SERVICE[method]!;
  const { credentials: channel, options } = createDialer(credentials)(address);
  const client = new Client(channelTarget(address), channel, options);
  return new Promise<ChaosState>((resolve, reject) => {
    client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize as (bytes: Buffer) => ChaosState,
      request,
      { deadline: Date.now() + CALL_TIMEOUT_MS },
      (error: ServiceError | null, state?: ChaosState) => {
        if (error === null) resolve(state!);
        else reject(toFulcrumError(address, error));
      },
    );
  }).finally(() => client.close());
}

/** Converts a gRPC error. Setting a fault is idempotent, so a call without a response is retryable. */
function toFulcrumError(address: string, error: ServiceError): FulcrumError {
  const { code } = fromGrpc(error, address, false);
  const retryable = code !== 'INVALID_ARGUMENT';
  return new FulcrumError(
    { code, message: `${address}: ${describeGrpcError(error)}`, definite: !retryable, retryable },
    { cause: error },
  );
}

export function chaosState(address: string, credentials?: Credentials): Promise<ChaosState> {
  return runAfterDnsLookup(address, () => call(address, 'State', {}, credentials));
}

export function setClock(address: string, fault: ClockFault, credentials?: Credentials): Promise<ChaosState> {
  return runAfterDnsLookup(address, () => call(address, 'SetClock', fault, credentials));
}

export function setDisk(address: string, fault: DiskFault, credentials?: Credentials): Promise<ChaosState> {
  return runAfterDnsLookup(address, () => call(address, 'SetDisk', fault, credentials));
}
