export interface HostPort {
  readonly host: string;
  readonly port: number;
}

const HOST = String.raw`\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+`;
const PORT = '[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]';
/** Matches host:port, with an IPv6 host in brackets. Also used in the JSON schema. */
export const ADDRESS_PATTERN = `^(${HOST}):(${PORT})$`;
const ADDRESS = new RegExp(ADDRESS_PATTERN);

/** Parses host:port. Returns undefined if the address is malformed. */
export function parseAddress(address: unknown): HostPort | undefined {
  const match = typeof address === 'string' ? ADDRESS.exec(address) : null;
  return match === null ? undefined : { host: match[1]!.replace(/^\[|\]$/g, ''), port: Number(match[2]) };
}

/** Formats host:port, putting an IPv6 host in brackets. */
export function formatAddress({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns the host part of host:port, or '' if the address is malformed. */
export function hostOf(address: string): string {
  return parseAddress(address)?.host ?? '';
}
