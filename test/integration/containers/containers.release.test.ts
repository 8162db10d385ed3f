/** Follows docs/operations/containers.md with Podman. */
import { readFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { until } from '../../until.js';
import { CHECKOUT } from '../cli/consumer-project.js';
import { Project } from '../install/project.js';
import { Load } from '../operations/load.js';
import { ContainerHost } from './container-host.js';
import { manifestsIn } from './manifests.js';

const PAGE = readFileSync(join(CHECKOUT, 'docs/operations/containers.md'), 'utf8');
const IMAGE = /--tag (\S+)/.exec(PAGE)![1]!;
/** Inside the installed package, so that it can import that package. */
const APPLICATION = '/usr/local/lib/node_modules/fulcrum-kv/application.mjs';
const BUILT_APPLICATION = '$CHECKOUT/dist/test/integration/containers/application-process.js';

const created = await ContainerHost.create();
const host = created as ContainerHost;

function containerTest(title: string, body: (t: ExecutionContext) => Promise<void>): void {
  const declare = typeof created === 'string' ? test.serial.skip : test.serial;
  declare(typeof created === 'string' ? `${title} (${created})` : title, async (t) => {
    t.teardown(() => host.run('podman rm --all --force --time=0 --depend').then(() => undefined));
    await body(t).catch(async (error: unknown) => {
      t.log(
        await host.run('for c in $(podman ps -a --format {{.Names}}); do echo $c; podman logs --tail 8 $c 2>&1; done'),
      );
      throw error;
    });
  });
}

/** Returns the shell blocks under a heading of the page. */
function blocksOf(heading: string): string[] {
  const section = PAGE.split(/^##+ /m).find((part) => part.startsWith(`${heading}\n`))!;
  return Array.from(section.matchAll(/^```sh\n(.*?)\n```$/gms), ([, script]) => script!);
}

function urlFor(place: string, token: string): string {
  return new RegExp(`^\\| ${place} +\\| \`(.*)\``, 'm').exec(PAGE)![1]!.replace('$token', token);
}

function applicationOnHost(url: string, nodes: number): Load {
  return new Load(host.spawn(`FULCRUM_URL=${url} NODES=${nodes} $NODE ${BUILT_APPLICATION}`));
}

function applicationInContainer(options: string, nodes: number): Load {
  const program = `--volume ${BUILT_APPLICATION}:${APPLICATION}:ro --entrypoint node ${IMAGE} ${APPLICATION}`;
  return new Load(host.spawn(`podman run --rm --interactive --env NODES=${nodes} ${options} ${program}`));
}

if (typeof created !== 'string') {
  test.before(async (t) => {
    const checkout = new Project(CHECKOUT);
    await checkout.run('npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', host.folder);
    await cp(join(CHECKOUT, 'examples/deploy'), join(host.folder, 'examples/deploy'), { recursive: true });
    const registry = (await checkout.run('npm', 'config', 'get', 'registry')).trim();
    const base = `$CHECKOUT/test/integration/containers/base-image '${registry}'`;
    for (const script of [base, blocksOf('Build the image')[0]!.replace('npm pack\n', '')]) {
      const startedMs = performance.now();
      await host.run(script, { isOnline: true });
      t.log(`${script}: ${((performance.now() - startedMs) / 1_000).toFixed(0)} s`);
    }
  });
  test.after.always(() => host.close());
}

containerTest('the image runs a development node on loopback, whose data outlasts the container', async (t) => {
  t.regex(await host.run(blocksOf('One node')[0]!), /stored greeting/);
  t.regex(await host.run('podman logs fulcrum 2>&1'), /Connect with fulcrum:\/\/root:\S+@127\.0\.0\.1:7401\/\?tls=off/);
  await t.throwsAsync(host.run('npx fulcrum get greeting --nodes 127.0.0.1:7401'), { message: /UNAUTHENTICATED/ });
  t.is(await host.run('podman port fulcrum'), '7401/tcp -> 127.0.0.1:7401');
  t.is(await host.run('podman stop --time 200 fulcrum >&2; podman inspect -f {{.State.ExitCode}} fulcrum'), '0');
  t.regex(await host.run('podman logs fulcrum 2>&1'), /The node has stopped/);

  // The address that the node advertises now leads to another cluster.
  await host.run(`podman rm fulcrum
    podman run --detach --name fulcrum --publish 127.0.0.1:17401:7401 --volume fulcrum:/data ${IMAGE}
    podman run --detach --name other --publish 127.0.0.1:7401:7401 ${IMAGE} --insecure
    for name in fulcrum other; do until podman exec $name fulcrum status; do sleep 1; done; done`);
  const url = (await host.run('podman exec fulcrum fulcrum url')).replace(':7401', ':17401');
  const application = applicationOnHost(url, 1);
  await application.progress();
  await application.stop();
  t.is(await host.run(`FULCRUM_URL=${url} npx fulcrum get greeting`), 'hello');
  t.is(await host.run('npx fulcrum scan --nodes 127.0.0.1:7401'), '');
});

containerTest('the image runs a mounted cluster file, and never opens a deployed node', async (t) => {
  const run = `podman run --volume $PWD/mounted:/data`;
  await host.run('mkdir mounted; npx fulcrum init 0.0.0.0 --name mounted --file mounted/cluster.json');
  await host.run('chown -R 1000 mounted');
  await t.throwsAsync(host.run(`${run} ${IMAGE}`), { message: /exited with 2.*Create certificates first/s });

  await host.run(`sed -i s/0.0.0.0/127.0.0.1/ mounted/cluster.json; ${run} --detach --name mounted ${IMAGE}`);
  t.regex(await host.run('until podman exec mounted fulcrum status; do sleep 1; done'), /^mounted /);

  await host.run('podman stop mounted; rm mounted/cluster.*');
  await t.throwsAsync(host.run(`${run} ${IMAGE}`), { message: /exited with 2.*There is no cluster file/s });
  await host.run('rm -r mounted; mkdir mounted');
  await t.throwsAsync(host.run(`${run} ${IMAGE}`), { message: /exited with 2.*cannot write to \/data/s });
  t.regex(await host.run(`${run} ${IMAGE} --version`), /^\d+\.\d+\.\d+$/);
});

containerTest('Compose runs three nodes and the console, for the host and for other services', async (t) => {
  const rootToken = (await host.run(`${blocksOf('Compose')[0]}\necho; echo $token`)).split('\n').at(-1)!;
  await t.throwsAsync(host.run('npx fulcrum get greeting --nodes 127.0.0.1:7402'), { message: /UNAUTHENTICATED/ });
  const container = (service: string): string =>
    `$(podman ps --all --quiet --filter label=com.docker.compose.service=${service})`;
  // The manual's loop does not wait for the links here, because podman-compose 1.0 drops the exit code of `exec`.
  await host.run(`until podman exec ${container('n1')} fulcrum status; do sleep 1; done`);
  const network = await host.run('podman network ls --quiet | grep _default');
  const applications = [
    applicationOnHost(urlFor('On the host', rootToken), 3),
    applicationInContainer(`--network ${network} --env FULCRUM_URL=${urlFor('In another service', rootToken)}`, 3),
  ];
  await Promise.all(applications.map((application) => application.progress()));
  await host.run(`podman restart ${container('n2')}`);
  await Promise.all(applications.map((application) => application.progress().then(() => application.stop())));

  const published = await host.run('podman ps --format {{.Ports}}');
  t.deepEqual(
    published.match(/[\d.:]+(?=->)/g)!.sort(),
    [7401, 7402, 7403, 7600].map((port) => `127.0.0.1:${port}`),
  );
  const token = await until(
    async () => /#token=(\S+)/.exec(await host.run(`podman logs ${container('console')}`))?.[1],
  );
  const statusWith = (password: string): Promise<string> =>
    host.run(`$NODE -e 'fetch("http://127.0.0.1:7600/", { headers: { authorization: "Basic " + btoa(":${password}") } })
      .then((reply) => process.stdout.write(String(reply.status)))'`);
  t.deepEqual([await statusWith(token), await statusWith('wrong')], ['200', '401']);
  await host.run(`podman healthcheck run ${container('n1')}`);
});

containerTest('every pod has the settings that the Pod Security level "restricted" requires', async (t) => {
  for (const name of ['kubernetes', 'kubernetes-admin', 'kubernetes-application']) {
    const { kind, spec } = manifestsIn(join(CHECKOUT, 'examples/deploy', `${name}.yaml`)).at(-1)!;
    const { securityContext, containers } = kind === 'Pod' ? spec : spec.template.spec;
    t.like(securityContext, { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } }, name);
    for (const container of containers)
      t.like(container.securityContext, { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } }, name);
  }
});

containerTest('on Kubernetes, another namespace uses the Service while the cluster grows and shrinks', async (t) => {
  const run = (script: string): Promise<string> => host.run(`mkdir -p kubernetes; cd kubernetes\n${script}`);
  const members = async (): Promise<string[]> => {
    const reply = await run('kubectl -n db exec fulcrum-admin -- fulcrum members --json');
    return (JSON.parse(reply) as { nodes: { id: string }[] }).nodes.map(({ id }) => id);
  };
  await run('cp ../examples/deploy/kubernetes*.yaml .');
  for (const script of blocksOf('Deploy')) await run(script);
  t.regex(await run(blocksOf('Connect an application')[0]!), /stored shop\/greeting/);

  const shop = '$FOLDER/kubernetes/shop';
  const application = applicationInContainer(
    `--network pods:ip=10.90.0.200 --no-hosts --volume ${shop}/hosts:/etc/hosts:ro --volume ${shop}/fulcrum-client:/certs:ro \
     --env "FULCRUM_URL=fulcrum://$(cat ${shop}/fulcrum-client/token)@fulcrum.db.svc.cluster.local:7401/?tls=/certs"`,
    3,
  );
  await application.progress();
  // The Service's name led to the first pod, and leads to another while that pod is gone.
  await run('kubectl -n db delete pod fulcrum-0');
  await application.progress();

  const [grow, shrink] = blocksOf('Grow and shrink');
  await run(`${grow}\nuntil test -s $FOLDER/kubernetes/db/data-fulcrum-3/joined; do sleep 1; done`);
  t.deepEqual(await members(), ['n1', 'n2', 'n3', 'n4']);

  const [remove, ...scaleDown] = shrink!.split('\n');
  await run(remove!);
  // A kubelet restarts the removed node until the StatefulSet is scaled down.
  await run('kubectl -n db delete pod fulcrum-3');
  const command = await run('until podman exec db.fulcrum-3 grep -a bin/fulcrum /proc/1/cmdline; do sleep 1; done');
  t.regex(command, /--id\0n4\0$/);
  t.notRegex(command, /--join/);
  t.deepEqual(await members(), ['n1', 'n2', 'n3']);
  await run(`${scaleDown.join('\n')}\nkubectl -n db exec fulcrum-admin -- fulcrum status`);
  await application.progress();
  await application.stop();
});
