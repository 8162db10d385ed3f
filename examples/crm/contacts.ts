/** The contacts of each tenant, with unique e-mail addresses, and their migration from an older shape. */
import type { Client } from 'fulcrum-kv';
import { z } from 'zod';

export const Contact = z.object({ email: z.email(), first: z.string(), last: z.string() });

const OldContact = z.object({ email: z.email(), name: z.string() }).transform(({ email, name }) => {
  const [first = '', ...rest] = name.split(' ');
  return { email, first, last: rest.join(' ') };
});

/** Reads both shapes, so that the application keeps running during the migration. */
const StoredContact = z.union([Contact, OldContact]);

export const contactsOf = (db: Client, tenant: string) =>
  db.collection(`contact/${tenant}/`, StoredContact, { indexes: { email: { unique: true } } });

/** Splits the names of a tenant's old contacts, and builds the index. */
export const migrateContacts = (db: Client, tenant: string) =>
  contactsOf(db, tenant).migrate({
    change: (stored) => (Contact.safeParse(stored).success ? undefined : OldContact.parse(stored)),
  });
