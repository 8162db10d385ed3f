import test from 'ava';
import { restartInTurn } from './rolling-restart.js';

test('no call fails while each node restarts once', (t) => restartInTurn(t, 3, 2));
