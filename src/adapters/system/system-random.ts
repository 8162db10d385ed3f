import { randomBytes } from 'node:crypto';
import type { Random } from '../../ports/random.js';
import { internString } from '../../core/register/interned-incarnations.js';

export const systemRandom: Random = {
  unit: () => Math.random(),
  hex64: () => internString(randomBytes(8).toString('hex')),
};
