/** Child process that sends one put, prints its version or its error and operation ID, and waits to be killed. */
import { connect, FulcrumError } from '../../../src/index.js';

const [addresses = '', timeoutMs = '', key = '', value = '', level = 'QUORUM', opId = ''] = process.argv.slice(2);
const client = await connect({ nodes: addresses.split(','), hedge: false });
process.stdout.write('connected\n');
await new Promise((resolve) => process.stdin.once('data', resolve));
try {
  const options = { level: level as 'ONE' | 'QUORUM', timeoutMs: Number(timeoutMs), ...(opId === '' ? {} : { opId }) };
  const { version } = await client.put(key, value, options);
  process.stdout.write(`${JSON.stringify({ version })}\n`);
} catch (error) {
  if (!(error instanceof FulcrumError)) throw error;
  const { code, definite, operation } = error;
  process.stdout.write(`${JSON.stringify({ code, definite, operation })}\n`);
}
await new Promise(() => undefined);
