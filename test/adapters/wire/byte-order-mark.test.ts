import { execFileSync } from 'node:child_process';
import test from 'ava';

const CODEC = new URL('../../../src/adapters/wire/value-codec.js', import.meta.url).href;
const ROUND_TRIP = `
  const codec = new (await import(process.argv[1])).MsgpackValueCodec();
  const { bytes, encoding } = codec.encode(JSON.parse(process.argv[2]));
  console.log(JSON.stringify([codec.decode(bytes, encoding), new TextDecoder().decode(Buffer.from('\\ufeffx'))]));`;

test('strings keep a leading byte order mark without the native add-on, and TextDecoder is unaffected', (t) => {
  const value = { short: '\ufeffid', long: `\ufeff${'id,name\n'.repeat(20)}`, plain: 'é'.repeat(80) };
  const args = ['--input-type=module', '-e', ROUND_TRIP, CODEC, JSON.stringify(value)];
  const env = { MSGPACKR_NATIVE_ACCELERATION_DISABLED: 'true' };
  t.deepEqual(JSON.parse(execFileSync(process.execPath, args, { env, encoding: 'utf8' })), [value, 'x']);
});
