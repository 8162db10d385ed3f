import { isDeepStrictEqual } from 'node:util';
import { createAdapterFactory, type CleanedWhere, type CustomAdapter } from 'better-auth/adapters';
import type { Client } from 'fulcrum-kv';

type Row = Readonly<Record<string, unknown>>;
type Query = { readonly model: string; readonly where?: readonly CleanedWhere[] | undefined };

/** The fields by which better-auth finds rows, besides `id`. A query by other fields scans its table. */
const INDEXES: Readonly<Record<string, Readonly<Record<string, { unique: boolean }>>>> = {
  user: { email: { unique: true } },
  account: { userId: { unique: false }, accountId: { unique: false } },
};

/**
 * better-auth's `database`, for its users and accounts. Use it with session-storage.ts, which holds everything else.
 *
 * It serves sign-in by e-mail and password. It refuses sorting, and conditions other than equality, which some plugins
 * need. Each row changes atomically, but a sign-up that fails midway can leave a user without a password.
 */
export const userTables = (db: Client) =>
  createAdapterFactory({
    config: { adapterId: 'fulcrum', supportsJSON: true, supportsArrays: true, supportsNumericIds: false },
    adapter: () => adapterOf(db),
  });

function adapterOf(db: Client): CustomAdapter {
  const tableOf = (model: string) => db.collection<Row>(`table/${model}/`, undefined, { indexes: INDEXES[model] });

  async function candidates({ model, where = [] }: Query): Promise<(Row | undefined)[]> {
    const table = tableOf(model);
    const id = where.find(({ field }) => field === 'id')?.value;
    if (typeof id === 'string') return [(await table.get(id)).value];
    const indexed = where.find(({ field, value }) => INDEXES[model]?.[field] && typeof value === 'string');
    const items = indexed ? table.index(indexed.field).scan({ equals: String(indexed.value) }) : table.scan();
    return Array.fromAsync(items, ({ value }) => value);
  }

  async function find(query: Query): Promise<Row[]> {
    if (query.where?.some((one) => one.operator !== 'eq' || one.connector !== 'AND' || one.mode !== 'sensitive'))
      throw new Error(`the table ${query.model} supports only exact equality and AND: extend user-tables.ts`);
    return (await candidates(query)).filter((row) => matches(row, query));
  }

  /** Updates each matching row, or deletes it if there is no `update`. Returns the rows that it changed. */
  async function change(query: Query, update?: object): Promise<Row[]> {
    const changed: Row[] = [];
    for (const { id } of await find(query)) {
      const row = await db.transaction(async (tx) => {
        const table = tx.collection(tableOf(query.model));
        const { value } = await table.get(String(id));
        // The row may have changed since it was found. better-auth's one-time operations rely on this check.
        if (!matches(value, query)) return undefined;
        if (update) table.put(String(id), { ...value, ...update });
        else table.delete(String(id));
        return { ...value, ...update };
      });
      if (row) changed.push(row);
    }
    return changed;
  }

  // better-auth chooses the type of each result, hence the casts.
  return {
    async create({ model, data }) {
      await tableOf(model).create(String(data['id']), data);
      return data;
    },
    findOne: async (query) => ((await find(query))[0] ?? null) as never,
    async findMany({ offset = 0, limit, sortBy, ...query }) {
      if (sortBy) throw new Error(`the table ${query.model} does not support sorting: extend user-tables.ts`);
      return (await find(query)).slice(offset, offset + limit) as never;
    },
    count: async (query) => (await find(query)).length,
    update: async (query) => ((await change(query, query.update as object))[0] ?? null) as never,
    updateMany: async (query) => (await change(query, query.update)).length,
    delete: (query) => change(query).then(() => undefined),
    deleteMany: async (query) => (await change(query)).length,
  };
}

function matches(row: Row | undefined, { where = [] }: Query): row is Row {
  return row !== undefined && where.every(({ field, value }) => isDeepStrictEqual(row[field] ?? null, value));
}
