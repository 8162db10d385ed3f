import { randomBytes } from 'node:crypto';
import type { Random } from '../../ports/random.js';
import { interned } from '../../core/register/interned-incarnations.js';

export const systemRandom: Random = {
  unit: () => Math.random(),
  hex64: () => interned(randomBytes(8).toString('hex')),
};
