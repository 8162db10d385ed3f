import test from 'ava';
import { requireNodePlatform } from '../../../src/adapters/system/platform.js';

test('nodes run on Linux and macOS, and other systems are refused with a remedy', (t) => {
  for (const platform of ['linux', 'darwin']) t.notThrows(() => requireNodePlatform(platform));
  t.throws(() => requireNodePlatform('win32'), { code: 'INVALID_ARGUMENT', message: /not on Windows.*WSL.*SDK/ });
  t.throws(() => requireNodePlatform('aix'), { message: /not on aix/ });
});
