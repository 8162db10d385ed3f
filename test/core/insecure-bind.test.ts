import test from 'ava';
import { exposureWarning, isLoopback } from '../../src/core/access/insecure-bind.js';

test('only non-loopback hosts get the plaintext warning', (t) => {
  for (const host of ['127.0.0.1', '127.1.2.3', 'localhost', '::1']) {
    t.true(isLoopback(host), host);
    t.is(exposureWarning('The gateway', host, 'read every key'), undefined);
  }
  for (const host of ['0.0.0.0', '::', '10.0.0.1', 'db1.example', '127.example.com']) {
    t.regex(exposureWarning('The gateway', host, 'read every key') ?? '', /^The gateway listens beyond .* without TLS/);
  }
});
