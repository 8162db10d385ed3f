import test from 'ava';
import type { Connect } from '../engines/cases.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { transactionCases } from './transaction-cases.js';

const connect: Connect = async (t, options) => clientOf(t, await sharedCluster(), options);

for (const [title, run] of Object.entries(transactionCases)) test.serial(title, (t) => run(t, connect));
