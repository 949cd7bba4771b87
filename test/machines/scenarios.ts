// What happens to the three machines, step by step. Each step builds on the ones before it.

import assert from 'node:assert/strict';
import { until } from '../e2e/until.ts';
import type { Writer } from '../pausing/writer.ts';
import * as address from './address.ts';
import { assertReported } from './alerts.ts';
import { assertNamesWork, startApp, visitApp } from './compose-app.ts';
import {
  apply,
  assertIsolated,
  database,
  dataOf,
  faultsOf,
  first,
  formCluster,
  installBuild,
  migrate,
  onAll,
  provision,
  rebootDatabaseMachine,
  replicasOf,
  second,
  shop,
  third,
  untilDoctorIsContent,
  untilResponds,
} from './fleet.ts';
import type { Machine } from './machine.ts';
import * as ledger from './volume.ts';

/** Steps by name, in order. */
export type Scenario = (writer: Writer) => Record<string, () => Promise<void>>;

async function assertServing(writer: Writer): Promise<void> {
  await writer.assertNothingLost();
  await untilResponds(3_000, 'express');
  await onAll(async (machine) => {
    if (machine !== second) assert.equal(await machine.root('ls -A /srv/db 2>/dev/null || true'), '');
  });
}

async function updateDatabase(writer: Writer, times: number): Promise<void> {
  for (let revision = 1; revision <= times; revision += 1) {
    await apply(database(revision));
    await writer.assertNothingLost();
  }
}

export const fresh: Scenario = (writer) => ({
  'init and two joins': async () => {
    await provision('current');
    await second.root('systemctl disable -q --now podman.socket podman.service'); // as most distributions install it
    await formCluster();
  },
  'an Express app is built on every machine': async () => {
    await apply(shop);
    await untilResponds(3_000, 'express');
  },
  'a shared address serves it, and the API': () => address.set(),
  'PostgreSQL runs in a container with a mount': async () => {
    await apply(database(0));
    await writer.start();
    await assertServing(writer);
  },
  'services reach neither keys nor engine, and doctor finds nothing': async () => {
    await assertIsolated('shop');
    await untilDoctorIsContent();
  },
  'ten updates of the database under inserts': () => updateDatabase(writer, 10),
  'a Compose app of a web server, PostgreSQL and Redis responds on every machine': async () => {
    await startApp();
    await assertNamesWork();
  },
  'PostgreSQL in a container with a volume gets a copy': () => ledger.start(),
  'a drain moves that volume without losing a row, and leaves the app whose images are nowhere else':
    async () => {
      const rows = await visitApp(first);
      await first.type(`orion node drain ${second.name}`);
      await ledger.assertMovedAway();
      await until('the move of the app has failed', async () => {
        assert.match(
          await first.type(`orion get node ${second.name} -o json`),
          /guestbook-\w+ could not be prepared/,
        );
        return true;
      });
      assert.ok((await visitApp(first)) > rows, 'the app has kept its rows');
    },
  'a drain with a deadline': async () => {
    await first.type(`orion node drain ${second.name} --deadline 2s`);
    await until('the database has left its node', async () => (await replicasOf('db')).length === 0);
    assert.match((await first.attempt('orion why db')).stdout, /orion unbind db/);
    await untilResponds(3_000, 'express');
    await first.type(`orion node uncordon ${second.name}`);
    await assertServing(writer);
  },
  'a reboot': async () => {
    await rebootDatabaseMachine();
    await assertServing(writer);
  },
  'a pulled plug: the address moves, the volume continues from its copy, and an alert is sent': async () => {
    const rows = await visitApp(first);
    await address.moveToSecond();
    await ledger.moveBack();
    await assertReported(second, {
      lose: async () => {
        await ledger.assertFailsOver(() => second.power('pull'));
        await untilResponds(3_000, 'express', [first, third]);
        await address.untilServed();
      },
      recover: () => second.power('up'),
    });
    await assertServing(writer);
    assert.ok((await visitApp(first)) > rows, 'the app has kept its rows');
    await assertNamesWork();
    await ledger.assertSetAside();
  },
  'uninstall, and then uninstall --data': async () => {
    await ledger.remove();
    await third.type('orion uninstall --yes');
    await third.root(`test -e ${dataOf(third)}/peer/credentials.json`);
    await third.type('orion uninstall --data --volumes --yes');
    assert.equal(
      await third.root(`find /etc/systemd /mnt /opt -name '*orion*'; grep orion /etc/passwd || true`),
      '',
    );
  },
});

/** The release cannot build an app with a dependency. */
const hello = {
  name: 'hello',
  runtime: 'node',
  path: '/srv/hello',
  entry: 'server.cjs',
  everyNode: true,
  ports: [{ name: 'http', publish: 3_001 }],
};

/** What users of the release did by hand. */
async function workAround(): Promise<void> {
  await onAll((machine) =>
    machine.root(`mkdir -p /srv/hello /srv/db
      echo "require('http').createServer((_, response) => response.end('hello')).listen(process.env.PORT)" > /srv/hello/server.cjs`),
  );
  await second.root(`cd /etc/systemd/system; mkdir podman.socket.d orion-agent.service.d
    chmod 755 /run/podman; groupadd docker; usermod -aG docker orion
    printf '[Socket]\\nSocketGroup=docker\\n' > podman.socket.d/override.conf
    printf '[Service]\\nEnvironment=CONTAINER_HOST=unix:///run/podman/podman.sock\\nExecStart=\\n%s --label rack=a\\n' \\
      "$(grep ^ExecStart= orion-agent.service)" > orion-agent.service.d/override.conf
    systemctl daemon-reload; systemctl stop podman.service; systemctl restart podman.socket orion-agent`);
  await third.root(`chown -R orion: ${dataOf(third)}`);
}

const processesOfReplicas = (machine: Machine): Promise<string> =>
  machine.root(`pgrep -f '[s]erver.cjs|[b]in/postgres -D'`);

export const upgrade: Scenario = (writer) => {
  let before: readonly string[] = [];
  return {
    'the release runs a service and the database': async () => {
      await provision('released');
      await formCluster();
      await workAround();
      await apply(hello);
      await apply(database(0));
      await writer.start();
      await untilResponds(3_001, 'hello');
      before = await onAll(processesOfReplicas);
    },
    'doctor finds its faults': async () => {
      const found = await onAll(async (machine) =>
        Object.keys(await faultsOf(machine, 'node /share/current/dist/src/main.js')).toSorted(),
      );
      const everywhere = ['builds', 'engine', 'limits', 'proxy', 'shutdown', 'users'];
      assert.deepEqual(found, [
        [...everywhere, 'home', 'npm'].toSorted(),
        [...everywhere, 'home'].toSorted(),
        everywhere,
      ]);
    },
    'upgrade refuses its data': async () => {
      await onAll((machine) => installBuild(machine, 'current'));
      assert.match((await second.attempt('orion upgrade')).stderr, /orion cluster recover --yes/);
      assert.equal(await second.root('systemctl is-active orion-peer'), 'active');
    },
    'a migration restarts no replica, keeps the settings, and follows no link of a service': async () => {
      const data = dataOf(third);
      await third.root(`mkdir -m 700 /etc/private; touch /etc/private/key; cd ${data}
        runuser -u orion -- sh -ec 'ln -s /etc/private service-home; ln -s /etc/private peer/planted; ln -s /etc/private agent/planted'`);
      await migrate('orion', async (line) => {
        assert.match((await third.attempt(line)).stderr, /home is a link to \/etc\/private/);
        await third.root(`rm ${data}/service-home`);
      });
      assert.equal(await third.root('stat -c %U /etc/private /etc/private/key'), 'root\nroot');
      await untilDoctorIsContent();
      await writer.assertNothingLost();
      await untilResponds(3_001, 'hello');
      assert.deepEqual(await onAll(processesOfReplicas), before);
      assert.equal(await first.type('orion get nodes -l rack=a -o name'), `node/${second.name}`);
    },
    'an Express app is built, and reaches neither keys nor engine': async () => {
      await apply(shop);
      await assertIsolated('shop');
    },
    'updates of the database, and a reboot': async () => {
      await updateDatabase(writer, 2);
      await rebootDatabaseMachine();
      await assertServing(writer);
    },
  };
};
