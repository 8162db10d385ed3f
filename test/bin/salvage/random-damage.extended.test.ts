import test from 'ava';
import { checkRandomDamage } from './random-damage.js';

test('after random damage to the only replica, every wrong or missing key is reported', (t) =>
  checkRandomDamage(t, ['n1'], 40));
