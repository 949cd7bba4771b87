// A Docker host with the stacks of a house enters a cluster with `orion adopt`, and leaves it for another machine with `orion eject`.
// After each event, its clients must get the answers that they got under Compose, and the apps must have exactly their data.
// No client and no file of a stack is changed in between.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Item } from '../../../src/cli/commands/adopt/plan.ts';
import { until } from '../../e2e/until.ts';
import { dataOf, first, machines, onAll, third, untilThreeVote } from '../../machines/fleet.ts';
import { startRouter, supplyClients, visitor } from '../../machines/house.ts';
import type { Machine } from '../../machines/machine.ts';
import type { Steps } from '../../machines/steps.ts';
import { contentOf, digestOf, type RealApp, type Site } from '../app.ts';
import { forAllApps } from '../apps.ts';
import { startCluster, startMachines, untilSurvives } from '../cluster.ts';
import { gitea } from '../gitea/app.ts';
import { publish } from '../images/registry.ts';
import { Ledger, untilReady } from '../ledger.ts';
import { ComposeProject, orionSite, proxied } from '../sites.ts';
import { traefikImage } from '../traefik/images.ts';
import { transmission } from '../transmission/app.ts';
import { type Answers, assertAnswers, prescribed } from './probes.ts';
import {
  apps,
  certificateFile,
  createProxyNetwork,
  host,
  others,
  printerAddress,
  stacks,
  supplyStacks,
  traefik,
} from './stacks.ts';

const adopt = 'orion adopt --yes --timeout 10m';

/** Where clients find each app. */
type Place = (app: RealApp) => Site;

const underCompose =
  (machine: Machine): Place =>
  (app) =>
    new ComposeProject(machine, app);

/** At the address of the host, also while that is off. */
const underOrion: Place = (app) => ({ ...orionSite(first, app), address: host.address });

/** A line for each of the containers that Compose has made on the host. It changes if one starts or ends. */
const statesOf = (projects: readonly Pick<RealApp, 'name'>[]): Promise<string> =>
  host.root(`for project in ${projects.map(({ name }) => name).join(' ')}; do
      docker ps -aq --filter label=com.docker.compose.project=$project --filter label=com.docker.compose.config-hash |
        xargs -r docker inspect -f '{{.Name}} {{.State.Status}} {{.State.StartedAt}}'
    done | sort`);

/** Runs `orion adopt`, and kills it once `moment` has come. */
async function adoptUntil(moment: () => Promise<unknown>): Promise<void> {
  const command = host.attempt(`echo $$ > adopt.pid; exec ${adopt} 2>&1`);
  await Promise.race([moment(), command.then(({ stdout }) => assert.fail(`it has ended before: ${stdout}`))]);
  await host.type('kill -KILL $(cat adopt.pid)');
  await command;
}

/** The host's own backup of its home directory. Returns the names of Transmission's downloads in it. */
async function backUpHost(): Promise<readonly string[]> {
  const files = await host.root(`export RESTIC_REPOSITORY=/plain/backup RESTIC_PASSWORD=restic
    [ -d $RESTIC_REPOSITORY ] || restic -q init
    restic -q backup /home/tester/transmission
    restic -q ls latest`);
  return (files.match(/(?<=\/downloads\/complete\/).+/g) ?? []).toSorted();
}

/** Each must run on one of `candidates`. */
async function untilAllSurvive(candidates: readonly Machine[]): Promise<void> {
  for (const stack of stacks) await untilSurvives(stack, candidates);
}

export function household(): Steps {
  const ledger = new Ledger();
  const batches = ['first'];
  let usual: Answers = {};

  /** Then each app gets more data, which the next step must keep. */
  async function assertIntact(place: Place, batch: string): Promise<void> {
    await forAllApps(async (app) => {
      const site = proxied(place(app), app);
      await ledger.assertIntact(app, site);
      await ledger.write(app, site, batch);
    }, apps);
    batches.push(batch);
    // These two also publish their ports.
    for (const app of [gitea, transmission]) await untilReady(app, place(app));
  }

  async function assertAsUsual(batch: string): Promise<void> {
    await assertAnswers(usual);
    await assertIntact(underOrion, batch);
  }

  const assertBackedUp = async (): Promise<void> => assert.deepEqual(await backUpHost(), batches.toSorted());

  return {
    'three machines with Docker, a laptop, and a visitor behind a router': async () => {
      await Promise.all([publish(traefikImage), supplyClients(), supplyStacks(), startMachines()]);
      await host.root('usermod -aG docker tester');
      await startRouter([visitor], [host.address, printerAddress]);
    },

    'under Compose, the stacks get data, and give the answers that their files prescribe': async () => {
      await host.root(createProxyNetwork);
      for (const stack of stacks) await new ComposeProject(host, stack).create();
      await new ComposeProject(host, traefik).compose('up -d');
      await forAllApps(async (app) => {
        const project = new ComposeProject(host, app);
        if (app.host !== undefined) await host.type(`cd ${app.name}; mv proxy.yaml compose.override.yaml`);
        await project.compose('up -d');
        await ledger.begin(app, proxied(project, app), 'first');
      }, apps);
      for (const stack of others) await new ComposeProject(host, stack).compose('up -d');
      const { fingerprint256 } = new X509Certificate(readFileSync(certificateFile));
      usual = prescribed(digestOf(contentOf('download first', 1_000_000)), fingerprint256);
      await assertAnswers(usual);
      await assertIntact(underCompose(host), 'compose');
      await assertBackedUp();
    },

    'the plan needs no cluster, and neither it nor a new cluster touches a container': async () => {
      const before = await statesOf(stacks);
      const { items } = JSON.parse(await host.type('orion adopt --dry-run -o json')) as { items: Item[] };
      assert.deepEqual(
        new Set(
          items.map(({ project, action, source, survives }) => `${project} ${action} ${source} ${survives}`),
        ),
        new Set(stacks.map(({ name }) => `${name} adopt file yes`)),
        JSON.stringify(items),
      );
      await startCluster();
      assert.equal(await statesOf(stacks), before);
    },

    'the adoption is killed while it stops a project, and while it copies a shared directory': async () => {
      await adoptUntil(() => host.root(`docker wait ${gitea.name}-server-1`));
      await adoptUntil(() =>
        until(
          'the cluster has a volume of Transmission',
          async () => (await host.type('orion get volumes')).includes(transmission.name),
          600_000,
        ),
      );
    },

    'the same command completes it': async () => {
      await host.type(`${adopt} 2>&1`);
      assert.equal(await statesOf(stacks), '', 'the originals are gone');
      await assertAsUsual('adopted');
      await assertBackedUp();
      await untilAllSurvive([host]);
    },

    'the apps with the shared directory leave the machine of the proxy': async () => {
      await first.type(`orion volume move app/${transmission.name} ${third.name}`);
      await assertAsUsual('moved');
    },

    'a drain': async () => {
      await first.type(`orion node drain ${host.name} --wait --timeout 10m`);
      await assertAsUsual('drained');
      assert.deepEqual(await backUpHost(), [], 'the host shows no outdated files');
    },

    'the apps return to the host, whose own backup has their files again': async () => {
      await first.type(`orion node uncordon ${host.name}`);
      await first.type('orion rebalance --with-data --yes');
      await assertAsUsual('home');
      await assertBackedUp();
    },

    'a pulled plug': async () => {
      await untilAllSurvive([host]);
      // In place of the minute between two copies.
      await forAllApps(({ name }) => first.type(`orion volume copy app/${name}`), apps);
      await host.power('pull');
      await assertAsUsual('failed-over');
    },

    'the host returns, without the originals': async () => {
      await host.power('up');
      await untilAllSurvive(machines);
      await assertAsUsual('returned');
      assert.equal(await statesOf(stacks), '');
    },

    'a reboot of all machines': async () => {
      await onAll((machine) => machine.power('off'));
      await onAll((machine) => machine.power('up'));
      await assertAsUsual('rebooted');
      await untilThreeVote();
    },

    'ejected on another machine, the apps continue under Compose behind Traefik': async () => {
      const ejected = [traefik, ...apps];
      for (const { name } of ejected) await third.type(`sudo orion eject app/${name} ${name}`);
      await third.root(`docker network inspect proxy || ${createProxyNetwork}`);
      for (const stack of ejected) await new ComposeProject(third, stack).compose('up -d');
      for (const { name } of stacks) await third.type(`orion delete app ${name} --yes`);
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
      assert.equal(await statesOf(stacks), '');
    },
  };
}
