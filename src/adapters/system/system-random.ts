import { randomBytes } from 'node:crypto';
import type { Random } from '../../ports/random.js';
import { interned } from '../wire/packed-fields.js';

export const systemRandom: Random = {
  unit: () => Math.random(),
  hex64: () => interned(randomBytes(8).toString('hex')),
};
