/** Runs the embedded Toxiproxy server as a separate process, so that a busy test does not delay traffic. */
import { parseArgs } from 'node:util';
import { exposureProblem, exposureWarning } from '../../src/core/access/insecure-bind.js';
import { reportReady } from '../ready-report.js';
import { startProxyServer } from './server.js';

const { values } = parseArgs({
  options: {
    host: { type: 'string', default: '127.0.0.1' },
    /** Port 0 selects a free port. */
    port: { type: 'string', default: '0' },
    /** Allows listening on a non-loopback address. */
    insecure: { type: 'boolean', default: false },
    /** Exit when stdin closes, which happens when the parent process exits. */
    'with-parent': { type: 'boolean', default: false },
    /** Reports the URL to the parent process instead of printing it. */
    report: { type: 'boolean', default: false },
  },
});

const problem = exposureProblem('The proxy server', values.host, 'Leave out --host');
if (problem !== undefined && !values.insecure) {
  process.stderr.write(`${problem}. Nothing was started.\n`);
  process.exit(2);
}
const server = await startProxyServer({ host: values.host, port: Number(values.port) });
const warning = exposureWarning('The proxy server', values.host, 'cut and delay every link');
if (warning !== undefined) process.stderr.write(`warning: ${warning}.\n`);
if (values.report) reportReady(server.url);
else process.stdout.write(`${JSON.stringify({ url: server.url })}\n`);

const end = (): void => void server.close().finally(() => process.exit(0));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, end);
if (values['with-parent']) {
  for (const event of ['end', 'close', 'error']) process.stdin.on(event, end);
  process.stdin.resume();
}
