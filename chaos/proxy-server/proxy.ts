/** A TCP proxy that forwards each connection to an upstream server and applies the configured faults (toxics). */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { formatAddress } from '../../src/core/cluster-file/address.js';
import { listenAddress, upstreamAddress } from './addresses.js';
import { Connection } from './connection.js';
import { ApiError, fieldOf, fieldsOf, badBody, type Fields } from './requests.js';
import { TOXICS, type Attributes, type Toxic } from './toxics.js';

export interface ProxyAddresses {
  readonly listen: string;
  readonly upstream: string;
}

export class Proxy {
  readonly #connections = new Set<Connection>();
  #toxics: Toxic[] = [];
  #server: Server | undefined;

  constructor(
    readonly name: string,
    public addresses: ProxyAddresses,
  ) {}

  get enabled(): boolean {
    return this.#server !== undefined;
  }

  /** The proxy's faults (toxics), with those on client-to-server traffic first. */
  get toxics(): readonly Toxic[] {
    const rank = ({ direction }: Toxic): number => (direction === 'upstream' ? 0 : 1);
    return [...this.#toxics].sort((a, b) => rank(a) - rank(b));
  }

  /** The proxy's JSON representation. Toxiproxy also includes an empty `Logger` field. */
  get view(): object {
    const { name, enabled, toxics } = this;
    return { name, ...this.addresses, enabled, Logger: {}, toxics: toxics.map(toxicToJson) };
  }

  /** Returns whether these addresses differ from the current ones. Throws if `listen` is invalid. */
  differs({ listen, upstream }: ProxyAddresses): boolean {
    return this.addresses.listen !== formatAddress(listenAddress(listen)) || this.addresses.upstream !== upstream;
  }

  async start(): Promise<void> {
    if (this.#server !== undefined) return;
    const { host, port } = listenAddress(this.addresses.listen);
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (client) => {
      const connection: Connection = new Connection(client, {
        upstream: upstreamAddress(this.addresses.upstream),
        toxics: () => this.#toxics,
        closed: () => this.#connections.delete(connection),
      });
      this.#connections.add(connection);
    });
    try {
      server.listen({ host, port, exclusive: true });
      await once(server, 'listening');
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const reason = code === 'EADDRINUSE' ? 'address already in use' : message;
      throw new ApiError(`listen tcp ${formatAddress({ host, port })}: bind: ${reason}`, 500);
    }
    this.#server = server;
    this.addresses = {
      ...this.addresses,
      listen: formatAddress({ host, port: (server.address() as AddressInfo).port }),
    };
  }

  /** Stops listening and closes all connections. */
  async stop(): Promise<void> {
    const server = this.#server;
    if (server === undefined) return;
    this.#server = undefined;
    for (const connection of this.#connections) connection.close();
    server.close();
    await once(server, 'close');
  }

  async update(addresses: ProxyAddresses, enabled: boolean): Promise<void> {
    if (this.differs(addresses)) {
      await this.stop();
      this.addresses = addresses;
    }
    if (enabled) await this.start();
    else await this.stop();
  }

  /** Throws a 404 error if no toxic has this name. */
  toxic(name: string): Toxic {
    const toxic = this.#toxics.find((one) => one.name === name);
    if (toxic === undefined) throw new ApiError('toxic not found', 404);
    return toxic;
  }

  addToxic(body: unknown): Toxic {
    const toxic = toxicOf(fieldsOf(body));
    if (this.#toxics.some(({ name }) => name === toxic.name)) throw new ApiError('toxic already exists', 409);
    this.#toxics.push(toxic);
    return this.#applyToConnections(toxic, 'add');
  }

  /** Updates a toxic's attributes and toxicity. Omitted fields keep their values. */
  updateToxic(name: string, body: unknown): Toxic {
    const toxic = this.toxic(name);
    const fields = fieldsOf(body);
    const attributes = attributesOf(fields, toxic.attributes);
    toxic.toxicity = fieldOf(fields, 'toxicity', toxic.toxicity);
    Object.assign(toxic.attributes, attributes);
    return this.#applyToConnections(toxic, 'update');
  }

  removeToxic(name: string): void {
    const toxic = this.toxic(name);
    this.#toxics = this.#toxics.filter((one) => one !== toxic);
    this.#applyToConnections(toxic, 'remove');
  }

  #applyToConnections(toxic: Toxic, how: 'add' | 'update' | 'remove'): Toxic {
    for (const connection of this.#connections) connection.change(toxic, how);
    return toxic;
  }
}

/** Returns a toxic's JSON representation. */
export function toxicToJson({ attributes, name, type, stream, toxicity }: Toxic): object {
  return { attributes, name, type, stream, toxicity };
}

function toxicOf(fields: Fields): Toxic {
  const type = fieldOf<string>(fields, 'type', '');
  const stream = fieldOf<string>(fields, 'stream', 'downstream');
  const toxicity = fieldOf<number>(fields, 'toxicity', 1);
  const name = fieldOf<string>(fields, 'name', '') || `${type}_${stream}`;
  const direction = stream.toLowerCase();
  if (direction !== 'upstream' && direction !== 'downstream') {
    throw new ApiError('stream was invalid, can be either upstream or downstream', 400);
  }
  const kind = Object.hasOwn(TOXICS, type) ? TOXICS[type] : undefined;
  if (kind === undefined) throw new ApiError('invalid toxic type', 400);
  return { name, type, kind, stream, direction, toxicity, attributes: attributesOf(fields, kind.defaults) };
}

function attributesOf(fields: Fields, defaults: Attributes): Attributes {
  const given = fieldsOf(fields['attributes']);
  const attributes = Object.entries(defaults).map(
    ([name, otherwise]) => [name, fieldOf(given, name, otherwise)] as const,
  );
  if (attributes.every(([, value]) => Number.isInteger(value))) return Object.fromEntries(attributes);
  throw badBody('attributes must be whole numbers');
}
