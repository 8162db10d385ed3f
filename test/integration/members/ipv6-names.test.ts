/** Nodes whose names have only an IPv6 address, in a network namespace with its own /etc/hosts. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';
import { HANG_TIMEOUT_MS } from '../../until.js';
import { CLI, workFolder } from '../cli/run-cli.js';

const NAMESPACES = ['--net', '--mount', '--pid', '--kill-child', '--mount-proc'];
const NETWORK = 'ip link set lo up; ip address add fd00::1/64 dev lo nodad; ip address add fd00::2/64 dev lo nodad';
const withIpv6 = spawnSync('unshare', [...NAMESPACES, 'sh', '-ec', NETWORK]).status === 0 ? test : test.skip;

const SCRIPT = `${NETWORK}
  printf '%s\\n' '127.0.0.1 localhost' 'fd00::1 db1' 'fd00::2 db2' > hosts
  mount --bind hosts /etc/hosts
  fulcrum() { "$NODE" "$CLI" "$@"; }
  { fulcrum init db1; fulcrum certs create; fulcrum certs node n2 --for db2; } >&2
  mkdir joiner; cp --parents cluster.secret certs/ca.pem certs/n2.* joiner
  fulcrum node --id n1 >&2 &
  until fulcrum status >&2; do sleep 0.2; done
  fulcrum node --config joiner/cluster.json --id n2 --join db1:7401 | { grep -m1 'joined the cluster'; touch joined; } >&2 &
  until [ -e joined ]; do sleep 0.2; done
  fulcrum members`;

withIpv6('a node starts, and another joins it, under names that have only IPv6 addresses', async (t) => {
  const { stdout } = await promisify(execFile)('unshare', [...NAMESPACES, 'bash', '-ec', SCRIPT], {
    cwd: await workFolder(t),
    env: { PATH: process.env['PATH'], NODE: process.execPath, CLI },
    timeout: HANG_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  t.regex(stdout, /n1 +voting .* db1:7401 .*\n +n2 +voting .* db2:7402 /);
});
