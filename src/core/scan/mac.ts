/** The 16-byte message authentication code (MAC) that protects cursors and session tokens from tampering. */
export const MAC_BYTES = 16;

/** A payload and its MAC. */
interface PayloadWithMac {
  readonly encoded: Uint8Array;
  readonly mac: Uint8Array;
}

/**
 * Derives the MAC key. It always includes the cluster's identity: a cluster restored from a backup may have the same
 * clients and secret, but must reject their old tokens.
 */
export function macKey(of: 'cursor' | 'watch' | 'session', cluster: string, secret: string | undefined): string {
  return secret === undefined ? `fulcrum ${of} of cluster ${cluster}` : `fulcrum ${of} of ${cluster} by ${secret}`;
}

export function joinMac(encoded: Uint8Array, mac: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(encoded.length + MAC_BYTES);
  bytes.set(encoded);
  bytes.set(mac.subarray(0, MAC_BYTES), encoded.length);
  return bytes;
}

/** Splits off the trailing MAC. Returns undefined if the input is too short. */
export function splitMac(bytes: Uint8Array): PayloadWithMac | undefined {
  const end = bytes.length - MAC_BYTES;
  return end > 0 ? { encoded: bytes.subarray(0, end), mac: bytes.subarray(end) } : undefined;
}

/** Compares two MACs in constant time. */
export function sameMac(given: Uint8Array, right: Uint8Array): boolean {
  let difference = 0;
  for (let i = 0; i < MAC_BYTES; i += 1) difference |= given[i]! ^ right[i]!;
  return difference === 0;
}
