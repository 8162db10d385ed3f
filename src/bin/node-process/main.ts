/** Main function of a spawned node process. src/bin/node-process.ts runs its bundle. */
import { parseArgs } from 'node:util';
import { NODE_EXIT } from '../../../cluster/processes/node-exit.js';
import { createLogger } from '../../adapters/system/logger.js';
import { messageOf } from '../../core/errors.js';
import { StartFailure } from '../cluster/start-failure.js';
import { runAsServer } from '../server-process.js';
import { runNode } from './run-node.js';

const { values } = parseArgs({
  options: {
    config: { type: 'string', default: '' },
    id: { type: 'string', default: '' },
    /** Exit when standard input closes, which means that the parent process has exited. */
    'with-parent': { type: 'boolean', default: false },
  },
});

void main();

async function main(): Promise<void> {
  runAsServer();
  try {
    const node = await runNode({ configFile: values.config, id: values.id, withParent: values['with-parent'] });
    process.exit(await node.ended);
  } catch (error) {
    const log = createLogger({ fields: { node: values.id, pid: process.pid } });
    if (error instanceof StartFailure) log.error({}, `Node ${values.id} cannot start. ${messageOf(error)}`);
    else log.error({ error }, `Node ${values.id} failed`);
    process.exit(error instanceof StartFailure ? error.exitCode : NODE_EXIT.crashed);
  }
}
