/**
 * One cluster's proxies on a Toxiproxy server. Proxy and toxic names record their purpose, so that any process can read
 * the state from the server. The dot is a safe separator, because no cluster, node, zone or client name contains one.
 *
 *     CLUSTER.FROM.TO                  proxy from a node, or from the unnamed clients, to a node
 *     CLUSTER.FROM.TO.client[.ZONE]    proxy from a named client to a node
 *     LABEL.STREAM                     toxic
 */
import { Toxiproxy, type ToxicAttributeTypes, type ToxicDirection, type ToxicType } from 'toxiproxy-node-client';
import { FulcrumError } from '../../src/core/errors.js';

/** Identifies the proxy through which `from` connects to node `to`. */
export interface ProxyId {
  readonly from: string;
  readonly to: string;
  /** Set if `from` is a named client. */
  readonly client?: { readonly zone?: string | undefined } | undefined;
}

interface ProxyAddresses {
  readonly listen: string;
  readonly upstream: string;
}

interface ToxicId {
  readonly label: string;
  readonly stream: ToxicDirection;
}

export interface NewToxic {
  readonly type: ToxicType;
  readonly attributes: ToxicAttributeTypes | ListedToxic['attributes'];
  /** Fraction of connections affected. Default: 1. */
  readonly toxicity?: number | undefined;
}

export interface ListedToxic extends ToxicId {
  readonly name: string;
  readonly type: ToxicType;
  readonly toxicity: number;
  readonly attributes: Readonly<Record<string, number>>;
}

export interface ListedProxy extends ProxyId, ProxyAddresses {
  readonly toxics: readonly ListedToxic[];
}

interface ProxyJson extends ProxyAddresses {
  readonly name: string;
  readonly toxics: readonly Omit<ListedToxic, 'label'>[];
}

export class ClusterProxies {
  readonly #toxiproxy: Toxiproxy;

  constructor(
    /** The URL of the Toxiproxy API. Its path may be a secret. */
    readonly url: string,
    private readonly cluster: string,
  ) {
    this.#toxiproxy = new Toxiproxy(url);
  }

  async list(): Promise<ListedProxy[]> {
    const { data } = await this.#request(this.#toxiproxy.api.get<Record<string, ProxyJson>>(`${this.url}/proxies`));
    return Object.values(data)
      .filter(({ name }) => name.startsWith(`${this.cluster}.`))
      .map(decodeProxy);
  }

  /** Creates the proxies, replacing existing ones with the same identity. */
  async create(proxies: readonly (ProxyId & ProxyAddresses)[]): Promise<void> {
    const bodies = proxies.map(({ listen, upstream, ...id }) => ({
      name: this.#name(id),
      listen,
      upstream,
      enabled: true,
    }));
    if (bodies.length > 0) await this.#request(this.#toxiproxy.populate(bodies));
  }

  /** Removes this cluster's proxies; others on the same server stay. */
  async removeAll(): Promise<void> {
    const proxies = await this.list();
    await Promise.all(proxies.map((proxy) => this.#request(this.#toxiproxy.api.delete(this.#path(proxy)))));
  }

  async addToxic(proxy: ProxyId, { label, stream, type, attributes, toxicity = 1 }: ToxicId & NewToxic): Promise<void> {
    const body = { name: `${label}.${stream}`, type, stream, toxicity, attributes };
    await this.#request(this.#toxiproxy.api.post(`${this.#path(proxy)}/toxics`, body));
  }

  async removeToxic(proxy: ProxyId, { name }: ListedToxic): Promise<void> {
    await this.#request(this.#toxiproxy.api.delete(`${this.#path(proxy)}/toxics/${name}`));
  }

  /** Returns the error for a server that is unreachable or has lost its proxies. */
  failure(why: string, cause?: unknown): FulcrumError {
    const message = `A request to the Toxiproxy server at ${new URL(this.url).origin} failed: ${why}. Is it still running?`;
    return new FulcrumError({ code: 'UNAVAILABLE', message, definite: false, retryable: true }, { cause });
  }

  #request<T>(response: Promise<T>): Promise<T> {
    return response.catch((error: unknown) => {
      throw this.failure((error as Error).message, error);
    });
  }

  #path(proxy: ProxyId): string {
    return `${this.url}/proxies/${this.#name(proxy)}`;
  }

  #name({ from, to, client }: ProxyId): string {
    return [this.cluster, from, to, client && 'client', client?.zone].filter((part) => part !== undefined).join('.');
  }
}

function decodeProxy({ name, listen, upstream, toxics }: ProxyJson): ListedProxy {
  const [, from = '', to = '', kind, zone] = name.split('.');
  return {
    from,
    to,
    client: kind === undefined ? undefined : { zone },
    listen,
    upstream,
    toxics: toxics.map((toxic) => ({ ...toxic, label: toxic.name.replace(/\.(?:up|down)stream$/, '') })),
  };
}
