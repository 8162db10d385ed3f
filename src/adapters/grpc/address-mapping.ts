/**
 * Lets a client connect through its own proxies. Nodes advertise one address to all clients, so the address is replaced
 * in the transports, where it covers seed nodes, discovered nodes and watches alike.
 */
import type { ChangeTransport } from '../../ports/changes.js';
import type { PipeTransport } from '../../ports/pipe.js';

/** The key of an internal `connect` option that maps a node's address to the address to dial. */
export const MAP_ADDRESS = Symbol('map address');

export interface AddressMappingOption {
  readonly [MAP_ADDRESS]?: (address: string) => string;
}

interface Transports {
  readonly transport: PipeTransport;
  readonly changes: ChangeTransport;
}

export function withAddressMapping({ transport, changes }: Transports, map: (address: string) => string): Transports {
  return {
    transport: { open: (address, ...args) => transport.open(map(address), ...args) },
    changes: { follow: (address, ...args) => changes.follow(map(address), ...args) },
  };
}
