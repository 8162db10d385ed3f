/**
 * An application that uses FULCRUM_URL and default settings. It increments a counter until standard input closes, and
 * prints each round's number. A round counts only while it is connected to NODES nodes. Any failed call ends it.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'fulcrum-kv';

const PAUSE_MS = 200;
const key = `shop/${crypto.randomUUID()}`;
const client = await connect();
let rounds = 0;

process.stdin.resume();
for (let count = 1; !process.stdin.readableEnded; count += 1) {
  assert.equal((await client.increment(key)).value, count);
  const connected = client.metrics().nodes.filter((node) => node.connected);
  if (connected.length >= Number(process.env['NODES'])) process.stdout.write(`${(rounds += 1)}\n`);
  await sleep(PAUSE_MS);
}
await client.close();
