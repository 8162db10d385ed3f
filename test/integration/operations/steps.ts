/** The procedures of the operations manual, each with the checks of its own result. */
import assert from 'node:assert/strict';
import { until } from '../../until.js';
import { Load } from './load.js';
import type { Site } from './site.js';

export async function deploy(site: Site): Promise<void> {
  await site.install('10.0.0.1', '10.0.0.2', '10.0.0.3');
  await site.follow('deployment.md: Three machines');
  await startApplication(site);
}

export async function startApplication(site: Site): Promise<void> {
  await site.follow('security.md: Secure a cluster');
  // Repeating the command fails, and must keep the token that the application has received.
  const [addUser] = site.script('security.md: Secure a cluster', "the administrator's machine").split('\n');
  const kept = await site.administrator.run(`{ ${addUser}; } || cat certs/ada.token`);
  assert.match(kept, /^ada:/);
  assert.equal(kept, await site.application.run('cat certs/ada.token'));
  site.load = new Load(site.application.spawn(applicationScript(site, 'load')));
  await site.load.progress();
}

export async function addNode(site: Site): Promise<void> {
  await site.install('10.0.0.4');
  await site.follow('membership.md: Add a node on another machine');
}

export async function renewCertificates(site: Site): Promise<void> {
  const issued = (name: string): Promise<string> => site.administrator.run(`openssl x509 -in certs/${name}.pem`);
  const served = (address: string): Promise<string> =>
    site.application.run(`openssl s_client -connect ${address} -alpn h2,http/1.1 -verify_return_error \\
      -CAfile certs/ca.pem -cert certs/ada.pem -key certs/ada.key | sed -n '/BEGIN CERT/,/END CERT/p'`);
  const before = await site.onMembers((_, id) => issued(id));
  const restarted = await restartedBy(site, async () => {
    await site.follow('security.md: Renew certificates');
    await site.onMembers(async ({ address }, id) => {
      const renewed = await issued(id);
      assert.notEqual(renewed, before[id]);
      for (const port of [7401, 7501])
        await until(async () => (await served(`${address}:${port}`)) === renewed, `${id} serves it on port ${port}`);
    });
  });
  assert.deepEqual(restarted, []);
  assert.equal(await site.application.run('openssl x509 -in certs/ada.pem'), await issued('ada'));
}

export async function moveNode(site: Site): Promise<void> {
  const restarted = await restartedBy(site, async () => {
    await site.follow('membership.md: Move a node to another address', 0);
    await site.members.get('n3')!.changeAddress('10.0.0.13');
    await site.load!.progress();
    await site.follow('membership.md: Move a node to another address', 1);
  });
  assert.deepEqual(restarted, ['n3']);
}

export async function replaceDisk(site: Site): Promise<void> {
  const identity = (): Promise<string> => site.members.get('n2')!.run('sudo cat /var/lib/fulcrum/n2/identity.json');
  const before = await identity();
  assert.deepEqual(await restartedBy(site, () => site.follow('recovery.md: Lost or damaged disk')), ['n2']);
  assert.notEqual(await identity(), before);
}

export async function decommission(site: Site): Promise<void> {
  await site.follow('membership.md: Decommission a node');
  site.members.delete('n1');
}

/** Ends the load. Checks every acknowledged write in the old cluster, and those before the backup in the new one. */
export async function backUpAndRestore(site: Site): Promise<void> {
  const load = site.load!;
  const backedUp = load.rounds;
  await site.follow('backup.md: Back up');
  await load.stop();
  site.load = undefined;
  assert.equal(Number(await site.application.run(applicationScript(site, `check ${load.rounds}`))), load.rounds);

  await site.onMembers((machine, id) => machine.run(`sudo systemctl stop fulcrum@${id}`));
  site.members.clear();
  await site.install('10.0.1.1', '10.0.1.2', '10.0.1.3');
  await site.follow('backup.md: Restore');
  site.folder = 'restored';
  const check = applicationScript(site, `check ${backedUp}`).replaceAll(
    site.withHosts('10.0.0.'),
    site.withHosts('10.0.1.'),
  );
  const counter = Number(await site.application.run(check));
  assert.ok(counter >= backedUp && counter <= load.rounds, `${counter} is not in ${backedUp} to ${load.rounds}`);
}

function applicationScript(site: Site, args: string): string {
  return `${site.script('security.md: Secure a cluster', "the application's machine")}\nnode application.mjs ${args}`;
}

/** Returns the members whose process changed during the action. */
async function restartedBy(site: Site, action: () => Promise<void>): Promise<string[]> {
  const pids = (): Promise<Record<string, string>> => site.onMembers((machine) => machine.run('pgrep -o -u fulcrum'));
  const before = await pids();
  await action();
  const after = await pids();
  return Object.keys(before).filter((id) => before[id] !== after[id]);
}
