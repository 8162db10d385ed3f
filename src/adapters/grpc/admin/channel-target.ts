/** Makes grpc-js channels use this process's shared host name look-ups instead of their own. */
import { isIP } from 'node:net';
import { experimental, Metadata, status } from '@grpc/grpc-js';
import { hostOf, parseAddress } from '../../../core/cluster-file/address.js';
import { explain, messageOf, retryableRefusal } from '../../../core/errors.js';
import { requiredLookup, resolveHost } from '../../system/host-lookup.js';

const SCHEME = 'fulcrum-dns';
/** A channel asks for new addresses after every failed connection, so the answers must be spaced out. */
const RESOLVE_INTERVAL_MS = 1_000;

class SharedResolver implements experimental.Resolver {
  #timer: NodeJS.Timeout | undefined;
  #isResolveQueued = false;
  /** Increases with `destroy`, after which the channel may use the resolver again. */
  #destroyCount = 0;

  constructor(
    private readonly target: experimental.GrpcUri,
    private readonly listener: experimental.ResolverListener,
  ) {}

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    this.#isResolveQueued = this.#timer !== undefined;
    if (this.#isResolveQueued) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      if (this.#isResolveQueued) this.updateResolution();
    }, RESOLVE_INTERVAL_MS).unref();
    const { host, port } = parseAddress(this.target.path)!;
    const generation = this.#destroyCount;
    const report = (result: Parameters<experimental.ResolverListener>[0]): void => {
      if (generation === this.#destroyCount) this.listener(result, {}, null, '');
    };
    resolveHost(host).then(
      (found) => report({ ok: true, value: found.map(({ address }) => ({ addresses: [{ host: address, port }] })) }),
      (error: unknown) =>
        report({ ok: false, error: { code: status.UNAVAILABLE, details: messageOf(error), metadata: new Metadata() } }),
    );
  }

  destroy(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#destroyCount += 1;
  }
}

experimental.registerResolver(SCHEME, SharedResolver);

/** Returns the grpc-js target for host:port. */
export function channelTarget(address: string): string {
  const host = hostOf(address);
  return host === '' || isIP(host) !== 0 ? address : `${SCHEME}:${address}`;
}

/** Runs `call` once the host name is resolved, so that the look-up does not count against the call's deadline. */
export function runAfterDnsLookup<T>(address: string, call: () => Promise<T>): Promise<T> {
  const lookup = requiredLookup(hostOf(address));
  if (lookup === undefined) return call();
  return lookup.then(call, (cause: unknown) => {
    const text = explain(
      `Cannot connect to ${address}: ${messageOf(cause)}`,
      'Nothing was sent',
      'Check the name and the resolver.',
    );
    throw retryableRefusal('UNAVAILABLE', text, cause);
  });
}
