/** Checks how an upgraded cluster gets transactions, and that an SDK without them keeps working. */
import assert from 'node:assert/strict';
import type { Client } from '../../src/index.js';
import { CURRENT } from './release.js';

const REMEDY = /fulcrum transactions --enable/;
const KEYS = ['pair/a', 'pair/b'];
const ROUNDS = 20;

function enable(file: string): Promise<unknown> {
  return CURRENT.run('transactions', '--enable', '--yes', '--cluster', file);
}

/** `older` is a node that still runs the old release. */
export async function checkEnablingRefused(file: string, client: Client, older: string): Promise<void> {
  await assert.rejects(client.snapshot(KEYS), REMEDY);
  await assert.rejects(enable(file), new RegExp(`${older} uses wire version`));
}

export async function checkEnabling(file: string, oldClient: Client, newClient: Client): Promise<void> {
  const write = (value: number) => KEYS.reduce((atomic, key) => atomic.put(key, value), newClient.atomic()).commit();
  await assert.rejects(write(0), REMEDY);
  await enable(file);
  for (let round = 1; round <= ROUNDS; round += 1) {
    // The first write competes for a locked key. The reads follow a commit whose keys may still be locked.
    await Promise.all([write(0), oldClient.put('pair/a', 0)]);
    await write(round);
    const [{ value }, { items }] = await Promise.all([oldClient.get('pair/b'), oldClient.page({ prefix: 'pair/' })]);
    assert.deepEqual([value, ...items.map((item) => item.value)], [round, round, round]);
  }
}
