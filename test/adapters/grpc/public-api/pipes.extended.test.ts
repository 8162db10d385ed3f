/** Runs the tests of pipes.test.ts on the public API of grpc-js. */
import './hide-stream.js';
import '../pipes.test.js';
