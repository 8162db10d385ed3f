/** Runs the tests of links.test.ts on the public API of grpc-js. */
import './hide-stream.js';
import '../links.test.js';
