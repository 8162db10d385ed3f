/** All proxies of a server, by name. */
import { Proxy, type ProxyAddresses } from './proxy.js';
import { ApiError, badBody, fieldOf, fieldsOf } from './requests.js';

interface ProxySpec {
  readonly name: string;
  readonly addresses: ProxyAddresses;
  readonly enabled: boolean;
}

/** The result of `populate`: the proxies set up so far, and the error if it stopped early. */
interface PopulateResult {
  readonly proxies: readonly Proxy[];
  readonly failure?: unknown;
}

export class Proxies {
  readonly #proxies = new Map<string, Proxy>();

  get all(): readonly Proxy[] {
    return [...this.#proxies.values()];
  }

  /** Throws a 404 error if no proxy has this name. */
  find(name: string): Proxy {
    const proxy = this.#proxies.get(name);
    if (proxy === undefined) throw new ApiError('proxy not found', 404);
    return proxy;
  }

  async create(body: unknown): Promise<Proxy> {
    const { name, addresses, enabled } = parseProxySpec(body, '');
    if (this.#proxies.has(name)) throw new ApiError('proxy already exists', 409);
    return this.#add(new Proxy(name, addresses), enabled);
  }

  /** Creates or replaces the listed proxies. A proxy whose addresses are unchanged is kept, with its toxics. */
  async populate(body: unknown): Promise<PopulateResult> {
    if (!Array.isArray(body)) throw badBody('expected a JSON array of proxies');
    const list = body.map((one: unknown, index) => parseProxySpec(one, ` at proxy ${index + 1}`));
    const proxies: Proxy[] = [];
    try {
      for (const one of list) proxies.push(await this.#addOrReplace(one));
      return { proxies };
    } catch (failure) {
      return { proxies, failure };
    }
  }

  async update(name: string, body: unknown): Promise<Proxy> {
    const proxy = this.find(name);
    const fields = fieldsOf(body);
    const listen = fieldOf(fields, 'listen', proxy.addresses.listen);
    const upstream = fieldOf(fields, 'upstream', proxy.addresses.upstream);
    await proxy.update({ listen, upstream }, fieldOf(fields, 'enabled', proxy.enabled));
    return proxy;
  }

  async remove(name: string): Promise<void> {
    const proxy = this.find(name);
    this.#proxies.delete(name);
    await proxy.stop();
  }

  /** Enables all proxies and removes all toxics. */
  async reset(): Promise<void> {
    for (const proxy of this.all) {
      await proxy.start();
      for (const { name } of proxy.toxics) proxy.removeToxic(name);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((proxy) => proxy.stop()));
  }

  async #addOrReplace({ name, addresses, enabled }: ProxySpec): Promise<Proxy> {
    const existing = this.#proxies.get(name);
    if (existing?.differs(addresses) === false) return existing;
    await existing?.stop();
    return this.#add(new Proxy(name, addresses), enabled);
  }

  async #add(proxy: Proxy, enabled: boolean): Promise<Proxy> {
    if (enabled) await proxy.start();
    this.#proxies.set(proxy.name, proxy);
    return proxy;
  }
}

function parseProxySpec(body: unknown, where: string): ProxySpec {
  const fields = fieldsOf(body);
  const name = fieldOf<string>(fields, 'name', '');
  const listen = fieldOf<string>(fields, 'listen', '');
  const upstream = fieldOf<string>(fields, 'upstream', '');
  const enabled = fieldOf<boolean>(fields, 'enabled', true);
  if (name === '') throw new ApiError(`missing required field: name${where}`, 400);
  if (upstream === '') throw new ApiError(`missing required field: upstream${where}`, 400);
  return { name, addresses: { listen, upstream }, enabled };
}
