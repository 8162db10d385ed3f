import test from 'ava';
import { checkRandomDamage } from './random-damage.js';

test.serial('after random damage to the only replica, every wrong or missing key is reported', (t) =>
  checkRandomDamage(t, ['n1'], 40),
);

test.serial('after random damage to all three replicas, every wrong or missing key is reported', (t) =>
  checkRandomDamage(t, ['n1', 'n2', 'n3'], 8),
);
