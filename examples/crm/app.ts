/** A multi-tenant CRM on Hono, better-auth and Keyv, with Fulcrum as its only store. */
import { randomUUID } from 'node:crypto';
import { betterAuth } from 'better-auth';
import { FulcrumError, type Client } from 'fulcrum-kv';
import { Hono } from 'hono';
import { Keyv } from 'keyv';
import { z } from 'zod';
import { Contact, contactsOf } from './contacts.js';
import { statusOf } from './http-status.js';
import { keyvStore } from './keyv-store.js';
import { oncePerPeriod } from './periodic-job.js';
import { sessionStorage } from './session-storage.js';
import { userTables } from './user-tables.js';

export interface Settings {
  /** The address at which browsers reach the application. */
  readonly baseUrl: string;
  /** Signs the cookies. At least 32 random characters, and the same on every instance. */
  readonly secret: string;
  /** Keeps users signed in without a majority, even some whose sessions were revoked. */
  readonly allowStaleSessions?: boolean;
  readonly requestsPerMinute?: number;
  readonly usagePeriodMs?: number;
}

type Env = { Variables: { user: string; tenant: string } };

/** A name has no slash, so that one tenant's keys never start with the prefix of another. */
const TenantName = z.string().regex(/^[\w-]{1,64}$/);
const NEAREST = { level: 'ONE', allowStale: true } as const;
const MINUTE_MS = 60_000;

export async function createApp(db: Client, settings: Settings) {
  const auth = betterAuth({
    baseURL: settings.baseUrl,
    // Without this check, better-auth would replace a missing secret with a public default.
    secret: z.string('the secret must have at least 32 characters').min(32).parse(settings.secret),
    emailAndPassword: { enabled: true },
    telemetry: { enabled: false },
    database: userTables(db),
    secondaryStorage: sessionStorage(db, { allowStale: settings.allowStaleSessions }),
  });
  const stop = new AbortController();
  const app = new Hono<Env>();
  app.on(['GET', 'POST'], '/api/auth/*', (c) => auth.handler(c.req.raw));
  app.use('/t/*', async (c, next) => {
    const session = await auth.api.getSession({ headers: c.req.raw.headers });
    if (!session) return c.json({ error: 'sign in' }, 401);
    c.set('user', session.user.id);
    return next();
  });
  addTenants(app, db, settings);
  addContacts(app, db);
  await addFlags(app, db, stop.signal);
  app.onError((error, c) => {
    if (error instanceof z.ZodError || error instanceof SyntaxError) return c.json({ error: error.message }, 400);
    const status = error instanceof FulcrumError ? statusOf(error) : 500;
    if (status === 500) console.error(error);
    return c.json({ error: error instanceof FulcrumError ? error.code : 'internal error' }, status);
  });

  const usage = oncePerPeriod(
    db,
    'usage',
    settings.usagePeriodMs ?? 60 * MINUTE_MS,
    stop.signal,
    async (period, lease) => {
      for await (const tenant of db.collection('tenant/').scanKeys({ signal: lease.signal }))
        await db.put(`usage/${tenant}/${period}`, await contactsOf(db, tenant).count(), { ttlMs: 1440 * MINUTE_MS });
    },
  );
  async function close(): Promise<void> {
    stop.abort();
    await usage;
  }
  return { app, close };
}

function addTenants(app: Hono<Env>, db: Client, { requestsPerMinute = 1000 }: Settings): void {
  app.put('/t/:tenant', async (c) => {
    const tenant = TenantName.parse(c.req.param('tenant'));
    const creation = db.atomic().check(`tenant/${tenant}`, 'absent').put(`tenant/${tenant}`, { plan: 'free' });
    await creation.put(`member/${tenant}/${c.get('user')}`, 'owner').commit();
    return c.json({ tenant }, 201);
  });
  app.use('/t/:tenant/:rest{.+}', async (c, next) => {
    const tenant = TenantName.parse(c.req.param('tenant'));
    const member = `member/${tenant}/${c.get('user')}`;
    // Members are never removed, so one replica can confirm a member. Only a majority can rule out a new one.
    const isMember = (await db.get(member, NEAREST)).found || (await db.get(member)).found;
    if (!isMember) return c.json({ error: 'not a member' }, 403);
    c.set('tenant', tenant);
    return next();
  });
  app.use('/t/:tenant/:rest{.+}', async (c, next) => {
    // The counter needs a majority and some routes do not, so a request that cannot be counted passes.
    const used = await db.increment(`rate/${c.get('tenant')}`, 1, { ttlMs: MINUTE_MS }).catch(() => undefined);
    if (!used) return next();
    const seconds = Math.max(1, Math.ceil(((used.expiresAtMs ?? 0) - Date.now()) / 1000));
    c.header('RateLimit', `"tenant";r=${Math.max(0, requestsPerMinute - used.value)};t=${seconds}`);
    if (used.value > requestsPerMinute) return c.json({ error: 'slow down' }, 429, { 'Retry-After': `${seconds}` });
    return next();
  });
}

function addContacts(app: Hono<Env>, db: Client): void {
  const totals = new Keyv<number>({ store: keyvStore(db.collection('total/', undefined, { reads: NEAREST })) });
  // With a listener, Keyv treats a failed call as a miss instead of throwing.
  totals.on('error', console.error);

  app.post('/t/:tenant/contacts', async (c) => {
    const [tenant, id, contact] = [c.get('tenant'), randomUUID(), Contact.parse(await c.req.json())];
    const created = await db.transaction(
      (tx) => {
        tx.collection(contactsOf(db, tenant)).put(id, contact);
        return { id, ...contact };
      },
      {
        opId: `contact/${tenant}/${c.req.header('Idempotency-Key') || id}`,
        request: contact,
        onReceipt: ({ replayed }) => c.header('Idempotent-Replayed', `${replayed}`),
      },
    );
    await totals.delete(tenant);
    return c.json(created, 201);
  });
  app.put('/t/:tenant/contacts/:id', async (c) => {
    const [id, contact] = [c.req.param('id'), Contact.parse(await c.req.json())];
    const contacts = contactsOf(db, c.get('tenant'));
    const isReplaced = await db.transaction(async (tx) => {
      // After a read through the collection, a write would keep the fields of an old contact.
      const { found } = await tx.get(contacts.prefix + id);
      if (found) tx.collection(contacts).put(id, contact);
      return found;
    });
    return isReplaced ? c.json({ id, ...contact }) : c.notFound();
  });
  // A page can be short. The list ends when there is no `next`.
  app.get('/t/:tenant/contacts', async (c) => {
    const contacts = contactsOf(db, c.get('tenant'));
    const { email, cursor, limit = 20 } = c.req.query();
    const range = { cursor, limit: Number(limit) };
    const { items, pagination } = await (email === undefined
      ? contacts.page(range)
      : contacts.index('email').page({ ...range, equals: email }));
    return c.json({ data: items.map(({ key, value }) => ({ id: key, ...value })), next: pagination.nextCursor });
  });
  // A count that overlaps a new contact can be cached without it, for up to a minute.
  app.get('/t/:tenant/total', async (c) => {
    const tenant = c.get('tenant');
    const cached = await totals.get(tenant);
    const total = cached ?? (await contactsOf(db, tenant).count());
    if (cached === undefined) await totals.set(tenant, total, MINUTE_MS);
    return c.json({ total });
  });
}

async function addFlags(app: Hono<Env>, db: Client, signal: AbortSignal): Promise<void> {
  const flags = db.collection('flag/', z.boolean());
  const live = await flags.liveMap({ signal, onInvalid: (error) => console.warn(error.message) });
  app.get('/t/:tenant/flags/:flag', (c) =>
    c.json({ on: live.get(`${c.get('tenant')}/${c.req.param('flag')}`) ?? false }),
  );
  app.put('/t/:tenant/flags/:flag', async (c) => {
    await flags.put(`${c.get('tenant')}/${c.req.param('flag')}`, await c.req.json<boolean>());
    return c.body(null, 204);
  });
}
