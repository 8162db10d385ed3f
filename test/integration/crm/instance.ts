/** Instances of the CRM example, and customers who call them. */
import { randomBytes, randomUUID } from 'node:crypto';
import type { ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { createApp, type Settings } from '../../../examples/crm/app.js';
import { connect, type Client } from '../../../src/index.js';
import { clientOf } from '../shared-cluster.js';

export const SETTINGS: Settings = { baseUrl: 'http://localhost', secret: randomBytes(32).toString('hex') };

/** The fields of all replies. */
interface Body {
  readonly id?: string;
  readonly on?: boolean;
  readonly total?: number;
  readonly next?: string;
  readonly data?: readonly { readonly id: string; readonly email: string }[];
}

export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Body;
}

export interface Instance {
  readonly db: Client;
  readonly call: (cookie: string, method: string, path: string, body?: unknown, headers?: object) => Promise<Reply>;
}

/** A client that uses only these nodes. */
export async function clientVia(t: ExecutionContext, nodes: string[]): Promise<Client> {
  const db = await connect({ nodes, discover: false });
  t.teardown(() => db.close());
  return db;
}

export async function startInstance(
  t: ExecutionContext,
  cluster: LocalCluster,
  settings: Partial<Settings> = {},
): Promise<Instance> {
  const db = await clientOf(t, cluster);
  const { app, close } = await createApp(db, { ...SETTINGS, ...settings });
  t.teardown(close);
  const call: Instance['call'] = async (cookie, method, path, body, more) => {
    const headers = { cookie, origin: SETTINGS.baseUrl, 'content-type': 'application/json', ...more };
    const reply = await app.request(path, { method, headers, body: JSON.stringify(body) });
    return { status: reply.status, headers: reply.headers, body: (await reply.json().catch(() => ({}))) as Body };
  };
  return { db, call };
}

export const newPerson = () => ({ name: 'Ada', email: `${randomUUID()}@example.com`, password: randomUUID() });

export const contact = (n: number | string) => ({ email: `c${n}@example.com`, first: 'C', last: `${n}` });

export const cookieOf = ({ headers }: Reply): string =>
  headers
    .getSetCookie()
    .map((line) => line.split(';', 1)[0])
    .join('; ');

/** Signs up a user who creates a tenant. `send` calls a route of that tenant. */
export async function newCustomer(t: ExecutionContext, instance: Instance) {
  const [tenant, person] = [randomUUID(), newPerson()];
  const cookie = cookieOf(await instance.call('', 'POST', '/api/auth/sign-up/email', person));
  t.is((await instance.call(cookie, 'PUT', `/t/${tenant}`)).status, 201);
  const send = (to: Instance, method: string, route: string, body?: unknown, headers?: object): Promise<Reply> =>
    to.call(cookie, method, `/t/${tenant}/${route}`, body, headers);
  return { tenant, person, cookie, send };
}
