// A Docker host with all apps behind Traefik enters a cluster with `orion adopt`, and leaves it for another machine with `orion eject`.
// After each event, every app must pass its integrity checks and have exactly its data. Web clients use only the apps' host names.

import assert from 'node:assert/strict';
import type { Item } from '../../src/cli/commands/adopt/plan.ts';
import { until } from '../e2e/until.ts';
import { computer, dataOf, first, onAll, second, third } from '../machines/fleet.ts';
import type { Machine } from '../machines/machine.ts';
import type { Steps } from '../machines/steps.ts';
import type { RealApp, Site } from './app.ts';
import { apps, forAllApps } from './apps.ts';
import { startCluster, startMachines, untilSurvives } from './cluster.ts';
import { gitea } from './gitea/app.ts';
import { publish } from './images/registry.ts';
import { supplyProject } from './lab.ts';
import { Ledger, untilReady } from './ledger.ts';
import { ComposeProject, orionSite, proxied } from './sites.ts';
import { traefikImage } from './traefik/images.ts';
import { transmission } from './transmission/app.ts';
import { wordpress } from './wordpress/app.ts';

const traefik = { name: 'traefik' };
const adopt = 'orion adopt --yes --timeout 10m';

/** Where clients find each app. */
type Place = (app: RealApp) => Site;

const underCompose =
  (machine: Machine): Place =>
  (app) =>
    new ComposeProject(machine, app);

const underOrion =
  (machine: Machine): Place =>
  (app) =>
    orionSite(machine, app);

async function startTraefik(machine: Machine): Promise<void> {
  const project = new ComposeProject(machine, traefik);
  await project.create();
  await project.compose('up -d');
}

const listenerOn = (machine: Machine): Promise<string> => machine.root('ss -Hltnp sport = 80');

/** The tests' own requests pass the list in Transmission's proxy.yaml. Those of the user's computer must not. */
async function assertRestricted({ address }: Site): Promise<void> {
  const status = `curl -sS -m 60 -o /dev/null -w '%{http_code}' -H 'Host: ${transmission.host}' http://${address}/`;
  assert.equal(await computer.root(status), '403');
}

/** A line for each of the containers that Compose has made on the host. It changes if one starts or ends. */
const statesOf = (projects: readonly Pick<RealApp, 'name'>[]): Promise<string> =>
  second.root(`for project in ${projects.map(({ name }) => name).join(' ')}; do
      docker ps -aq --filter label=com.docker.compose.project=$project --filter label=com.docker.compose.config-hash |
        xargs -r docker inspect -f '{{.Name}} {{.State.Status}} {{.State.StartedAt}}'
    done | sort`);

/** Runs `orion adopt`, and kills it once `moment` has come. */
async function adoptUntil(moment: () => Promise<unknown>): Promise<void> {
  const command = second.attempt(`echo $$ > adopt.pid; exec ${adopt} 2>&1`);
  await Promise.race([moment(), command.then(({ stdout }) => assert.fail(`it has ended before: ${stdout}`))]);
  await second.type('kill -KILL $(cat adopt.pid)');
  await command;
}

export function adoption(): Steps {
  const ledger = new Ledger();

  /** Then each app gets more data, which the next step must keep. */
  async function assertIntact(place: Place, batch: string): Promise<void> {
    await forAllApps(async (app) => {
      const site = proxied(place(app), app);
      await ledger.assertIntact(app, site);
      await ledger.write(app, site, batch);
    });
    await assertRestricted(place(transmission));
    // These two also publish their ports.
    for (const app of [gitea, transmission]) await untilReady(app, place(app));
  }

  /** orion's routes would pass the same checks, so this also checks that Traefik has its port. */
  async function assertHostServes(batch: string): Promise<void> {
    await assertIntact(underOrion(second), batch);
    assert.match(await listenerOn(second), /docker-proxy/);
    assert.equal(await statesOf(apps), '', 'the originals are gone');
  }

  return {
    'three machines with Docker': async () => {
      await publish(traefikImage);
      await supplyProject(traefik);
      await startMachines();
      await second.root('usermod -aG docker tester');
    },

    'the apps run under Compose behind Traefik, and get data': async () => {
      await second.root('docker network create proxy');
      await startTraefik(second);
      await forAllApps(async (app) => {
        const project = new ComposeProject(second, app);
        await project.create();
        if (app.host !== undefined) await second.type(`cd ${app.name}; mv proxy.yaml compose.override.yaml`);
        await project.compose('up -d');
        await ledger.begin(app, proxied(project, app), 'first');
      });
      await assertIntact(underCompose(second), 'compose');
    },

    'the plan needs no cluster, and neither it nor a new cluster touches a container': async () => {
      const before = await statesOf([...apps, traefik]);
      const { items } = JSON.parse(await second.type('orion adopt --dry-run -o json')) as { items: Item[] };
      assert.deepEqual(
        new Set(
          items.map(({ project, action, source, survives }) => `${project} ${action} ${source} ${survives}`),
        ),
        new Set([...apps.map(({ name }) => `${name} adopt file yes`), 'traefik leave file no']),
        JSON.stringify(items),
      );
      await startCluster();
      assert.equal(await statesOf([...apps, traefik]), before);
    },

    'the adoption is killed while it stops a project, and while it copies another': async () => {
      await adoptUntil(() => second.root(`docker wait ${gitea.name}-server-1`));
      await adoptUntil(async () => {
        await second.root(`docker wait ${wordpress.name}-db-1`);
        await until('the cluster has a volume of WordPress', async () =>
          (await second.type('orion get volumes')).includes(wordpress.name),
        );
      });
    },

    'the same command completes it': async () => {
      await second.type(`${adopt} 2>&1`);
      await assertHostServes('adopted');
      for (const app of apps) await untilSurvives(app, [second]);
    },

    'after a reboot, the apps come back, and their originals do not': async () => {
      await second.power('off');
      await second.power('up');
      await assertHostServes('rebooted');
    },

    'after a pulled plug, they continue on other machines, under the same host names': async () => {
      for (const app of apps) await untilSurvives(app, [second]);
      // In place of the minute between two copies.
      await forAllApps(({ name }) => first.type(`orion volume copy app/${name}`));
      await second.power('pull');
      await assertIntact(underOrion(first), 'failed-over');
    },

    'the host returns without the originals, and the sites return to its Traefik': async () => {
      await second.power('up');
      for (const app of apps) await untilSurvives(app, app.host === undefined ? [first, third] : [second]);
      await assertHostServes('returned');
    },

    'ejected on another machine, they continue under Compose behind Traefik': async () => {
      await third.root('docker network create proxy');
      await forAllApps(async (app) => {
        await third.type(`sudo orion eject app/${app.name} ${app.name}`);
        await new ComposeProject(third, app).compose('up -d');
      });
      await forAllApps(({ name }) => third.type(`orion delete app ${name} --yes`));
      await until('the routes have freed port 80', async () => (await listenerOn(third)) === '');
      await startTraefik(third);
      await assertIntact(underCompose(third), 'ejected');
    },

    'they need nothing that `orion uninstall` removes, also after a reboot': async () => {
      await onAll(async (machine) => {
        await machine.type('orion uninstall --data --volumes --yes');
        assert.equal(await machine.root(`ls -A ${dataOf(machine)}`), '');
      });
      await assertIntact(underCompose(third), 'uninstalled');
      await third.power('off');
      await third.power('up');
      // At boot, Docker ignores `depends_on`, and gives up on a container that it starts before the one whose network it joins.
      await new ComposeProject(third, transmission).compose('start');
      await assertIntact(underCompose(third), 'last');
      assert.equal(await statesOf(apps), '');
    },
  };
}
