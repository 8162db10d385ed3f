/** The header in which a node announces its addresses when it opens a link. */
import { parseAddress } from '../../core/cluster-file/address.js';
import type { MemberAddress } from '../../core/members/rebalance-plan.js';
import type { DuplexFrameStream } from './frame-stream.js';

const ADDRESS_HEADER = 'fulcrum-addresses';

export function addressHeader({ address, clients, http }: MemberAddress): Record<string, string> {
  return { [ADDRESS_HEADER]: `${address} ${clients} ${http}` };
}

/** Returns undefined if the header is absent or malformed. */
export function announcedAddresses({ metadata }: DuplexFrameStream): MemberAddress | undefined {
  const [address = '', clients = '', http = ''] = metadata.get(ADDRESS_HEADER)[0]?.toString().split(' ') ?? [];
  const at = { address, clients, http };
  return Object.values(at).every((one) => parseAddress(one) !== undefined) ? at : undefined;
}
