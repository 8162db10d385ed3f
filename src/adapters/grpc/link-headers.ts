/** The headers in which a node announces its addresses and its store's creation time when it opens a link. */
import { parseAddress } from '../../core/cluster-file/address.js';
import type { MemberAddress } from '../../core/members/rebalance-plan.js';
import type { DuplexFrameStream } from './frame-stream.js';

const ADDRESS_HEADER = 'fulcrum-addresses';
const CREATED_HEADER = 'fulcrum-created-ms';

export function linkHeaders(
  { address, clients, http }: MemberAddress,
  createdAtMs: number | undefined,
): Record<string, string> {
  return { [ADDRESS_HEADER]: `${address} ${clients} ${http}`, [CREATED_HEADER]: String(createdAtMs ?? '') };
}

/** Returns undefined if the header is absent, empty or malformed. */
export function announcedCreationTime({ metadata }: DuplexFrameStream): number | undefined {
  const text = metadata.get(CREATED_HEADER)[0]?.toString() ?? '';
  return /^\d+$/.test(text) ? Number(text) : undefined;
}

/** Returns undefined if the header is absent or malformed. */
export function announcedAddresses({ metadata }: DuplexFrameStream): MemberAddress | undefined {
  const [address = '', clients = '', http = ''] = metadata.get(ADDRESS_HEADER)[0]?.toString().split(' ') ?? [];
  const at = { address, clients, http };
  return Object.values(at).every((one) => parseAddress(one) !== undefined) ? at : undefined;
}
