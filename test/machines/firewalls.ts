// Real firewalls on the machines, and the scenario `firewalls`: Podman behind firewalld, and then behind ufw.

import assert from 'node:assert/strict';
import { visitsIn } from '../apps/guestbook.ts';
import { until } from '../e2e/until.ts';
import { deployApp, visitApp } from './compose-app.ts';
import { installEngines } from './engines.ts';
import {
  apply,
  faultsOf,
  first,
  formCluster,
  machines,
  onAll,
  provision,
  second,
  untilDoctorIsContent,
  untilResponds,
} from './fleet.ts';
import { control, type Machine } from './machine.ts';
import type { Scenario } from './scenarios.ts';
import type { Steps } from './steps.ts';

const enable = { ufw: 'ufw --force enable', firewalld: 'systemctl start firewalld; firewall-cmd --state' };

/** With its default rules, which admit nothing of orion. */
export async function installFirewall(
  name: keyof typeof enable,
  targets: readonly Machine[] = machines,
): Promise<void> {
  await control('fetch', name);
  const install = `DEBIAN_FRONTEND=noninteractive apt-get install -qq -o Dpkg::Options::=--force-unsafe-io /share/packages/${name}/*.deb`;
  await Promise.all(targets.map((machine) => machine.root(`${install}; ${enable[name]}`)));
}

export const untilShows = (line: string, pattern: RegExp): Promise<unknown> =>
  until(`\`${line}\` shows ${pattern}`, async () => {
    assert.match((await first.attempt(line)).stdout, pattern);
    return true;
  });

/** Through every node, and by its name from a container. No status may still name a blocked port. */
export async function untilAppWorks(entries: readonly Pick<Machine, 'address'>[] = machines): Promise<void> {
  await Promise.all(entries.map(visitApp));
  const visit = 'orion exec guestbook-web -- timeout 5 wget -qO- http://guestbook-web.orion/cgi-bin/visit';
  await until('a container reaches the app by its name', async () => visitsIn(await first.type(visit)));
  await until('all nodes are ready and reachable', async () => {
    const nodes = await first.type('orion get nodes');
    assert.equal(nodes.match(/ ready /g)?.length, machines.length, nodes);
    assert.doesNotMatch(nodes, /unreachable/);
    return true;
  });
}

const processPort = 3_001;

/** The proxy serves the port of a process, so a firewall must admit it. */
const hello = {
  name: 'hello',
  command: ['sh', '-c', 'echo hello > index.html; exec busybox httpd -f -p $PORT'],
  ports: [{ name: 'http', publish: processPort }],
};

/** Runs the commands that doctor prints for the published port of the process. */
async function openProcessPort(machine: Machine): Promise<void> {
  const commands = await until(`doctor names the port of the process on ${machine.name}`, async () => {
    const { stdout } = await machine.attempt('orion doctor');
    return stdout.match(new RegExp(`sudo .*${processPort}/tcp.*`, 'g')) ?? assert.fail(stdout);
  });
  await machine.type(commands.join(' && '));
  await untilResponds(processPort, 'hello', [machine]);
}

export const deployBehindFirewall: Steps = {
  'a Compose app works without a rule for its port': async () => {
    await deployApp();
    await untilAppWorks();
    await untilDoctorIsContent();
  },
  'a process responds once its port is open': async () => {
    await apply(hello);
    await onAll(openProcessPort);
    await untilDoctorIsContent();
  },
};

/** The exit status also covers the speed of the host's disk. */
export async function fixFirewall(machine: Machine): Promise<void> {
  const { stderr } = await machine.attempt('orion doctor --fix --yes');
  assert.match(stderr, /rules were added/);
  assert.equal((await faultsOf(machine))['firewall'], undefined, stderr);
}

export const firewalls: Scenario = () => ({
  'three machines with Podman and firewalld': async () => {
    await provision('current');
    await installEngines('podman');
    await installFirewall('firewalld');
  },
  'init and join add the rules': () => formCluster('--yes'),
  ...deployBehindFirewall,
  'ports that firewalld rejects are named, and doctor opens them': async () => {
    await second.root(`firewall-cmd --remove-port=8060/tcp
      firewall-cmd --add-rich-rule='rule port port=7060 protocol=tcp reject'`);
    await untilShows('orion get nodes', /port 8060 of pi-2 .* port 7060 of pi-2/);
    await fixFirewall(second);
    await untilAppWorks();
  },
  'the app and the rules survive a reload of firewalld': async () => {
    await onAll((machine) => machine.root('firewall-cmd --reload'));
    await untilAppWorks();
    await untilDoctorIsContent();
  },
  'the rules for ufw are enough for Podman': async () => {
    await second.root('systemctl disable -q --now firewalld');
    await installFirewall('ufw', [second]);
    await fixFirewall(second);
    await openProcessPort(second);
    await untilAppWorks();
  },
});
