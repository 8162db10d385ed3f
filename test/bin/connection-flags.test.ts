import test from 'ava';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';

const CLUSTER = '--cluster <file>';
const NODES = '--nodes <addresses>';
const TLS = ['--tls-ca <file>', '--tls-cert <file>', '--tls-key <file>', '--tls-name <name>'];
const ALL = [CLUSTER, NODES, ...TLS];

/** The exceptions of docs/interfaces/command.md. Any other command must have all connection flags. */
const EXCEPTIONS: readonly (readonly [commands: RegExp, flags: readonly string[]])[] = [
  [/^(tour|init|node|cassandra|check|salvage|completion|version|chaos (run|scenarios|sdk|spike))\b/, []],
  [/^(up|down|stop|kill|restart|restore|certs|url|chaos)\b/, [CLUSTER]],
  [/^(add|replace)$/, [CLUSTER, ...TLS]],
  [/^balance$/, [CLUSTER, NODES]],
];

for (const parent of (await buildFullProgram(COMMANDS)).commands) {
  for (const command of parent.commands.length > 0 ? parent.commands : [parent]) {
    const name = command === parent ? parent.name() : `${parent.name()} ${command.name()}`;
    test(`${name} has the connection flags of its kind`, (t) => {
      const found: readonly string[] = ALL.filter((flag) => command.options.some(({ flags }) => flags === flag));
      t.deepEqual(found, EXCEPTIONS.find(([commands]) => commands.test(name))?.[1] ?? ALL);
    });
  }
}
