/** Checks for servers that listen on non-loopback addresses without TLS. */

export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || host === '[::1]' || /^127\.\d+\.\d+\.\d+$/.test(host);
}

/** Returns the startup warning for a plaintext server, or undefined if it listens on loopback. */
export function exposureWarning(what: string, host: string, risk: string): string | undefined {
  if (isLoopback(host)) return undefined;
  return `${what} listens beyond this machine (${host}) without TLS: anyone who reaches it can ${risk}, and traffic is not encrypted. Restrict it to a private network`;
}

/** Returns the reason for refusing to start an unprotected server, or undefined if it listens on loopback. */
export function exposureProblem(what: string, host: string, remedy: string): string | undefined {
  if (isLoopback(host)) return undefined;
  return (
    `${what} would listen beyond this machine (${host}), and its traffic would not be protected. ` +
    `${remedy}. Or pass --insecure on a trusted network`
  );
}
