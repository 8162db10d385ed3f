import test from 'ava';
import { restartInTurn } from './rolling-restart.js';

test('no call fails in 30 restarts without pauses', (t) => restartInTurn(t, 30, 8));
