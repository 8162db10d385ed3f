import test from 'ava';
import type { CqlSession } from '../../../src/adapters/cassandra/cql.js';
import { keyspaceStatement, tableStatements } from '../../../src/adapters/cassandra/schema.js';
import { changeSchema } from '../../../src/adapters/cassandra/keyspace-init.js';
import { invalidArgument } from '../../../src/core/errors.js';

test('each schema statement waits for schema agreement on the previous one', async (t) => {
  const statements = [keyspaceStatement('shop', new Map([['here', 3]])), ...tableStatements('shop')];
  const done: string[] = [];
  let looksUntilAgreed = 0;
  const slowToHear: CqlSession = {
    replicas: 3,
    datacenter: 'here',
    async run({ text }) {
      if (looksUntilAgreed > 0) throw invalidArgument("Keyspace 'shop' doesn't exist");
      if (text.startsWith('CREATE')) looksUntilAgreed = 2;
      done.push(text);
      return { rows: [], coordinator: 'db1:9042' };
    },
    agreesOnSchema: async () => (looksUntilAgreed -= 1) <= 0,
    close: async () => undefined,
  };
  await changeSchema(slowToHear, statements);
  t.deepEqual(done, statements);
});
