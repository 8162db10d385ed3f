/**
 * The application, which uses the installed package with FULCRUM_URL and default settings. Any failed call ends it.
 * `load` writes and reads until standard input closes, and prints the number of each completed round.
 * `check ROUNDS` reads the writes of that many rounds, and prints the counter.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'fulcrum-kv';

const PAUSE_MS = 100;
const COUNTER = 'shop/carts/count';

const keyOf = (round: number): string => `shop/carts/${round}`;
/** Every other value is large enough for a value file. */
const valueOf = (round: number): string => `cart ${round}`.padEnd((round % 2) * 600, '.');

const client = await connect();
await assert.rejects(client.put('shop/prices/1', 1), { code: 'PERMISSION_DENIED' });
await (process.argv[2] === 'load' ? load() : check(Number(process.argv[3])));
await client.close();

async function load(): Promise<void> {
  process.stdin.resume();
  for (let round = 1; !process.stdin.readableEnded; round += 1) {
    await client.put(keyOf(round), valueOf(round));
    assert.equal((await client.increment(COUNTER)).value, round);
    await checkRound(Math.ceil(round / 2));
    process.stdout.write(`${round}\n`);
    await sleep(PAUSE_MS);
  }
}

async function check(rounds: number): Promise<void> {
  for (let round = 1; round <= rounds; round += 1) await checkRound(round);
  process.stdout.write(JSON.stringify((await client.get(COUNTER)).value));
}

async function checkRound(round: number): Promise<void> {
  assert.equal((await client.get(keyOf(round))).value, valueOf(round));
}
