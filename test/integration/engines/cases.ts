/** Types for the cases of the SDK conformance suite. */
import type { ExecutionContext } from 'ava';
import type { Client, ClientOptions } from '../../../src/index.js';

/** Connects to the store that all tests of an engine share. Test teardown closes the client. */
export type Connect = (t: ExecutionContext, options?: ClientOptions) => Promise<Client>;

/** Test functions by title. Each test uses its own keys. */
export type Cases = Readonly<Record<string, (t: ExecutionContext, connect: Connect) => Promise<void>>>;
