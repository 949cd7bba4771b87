// A Compose app with a synchronous volume on installed machines: Podman on the first, and Docker on the third.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Volume } from '../../src/model/objects.ts';
import { until } from '../e2e/until.ts';
import { installDocker, supplyDocker } from './engines.ts';
import { first, third, writerAt } from './fleet.ts';
import { control, type Machine, share } from './machine.ts';
import type { Scenario } from './scenarios.ts';

const port = 5_433;

const compose = (more: string): string => `services:
  db:
    image: localhost/postgres
    pull_policy: never
    restart: always
    ports: ['${port}:5432']
    volumes: ['data:/data']
volumes:
  data:
${more}`;

function start(more = ''): Promise<string> {
  mkdirSync(join(share, 'ledger'), { recursive: true });
  writeFileSync(join(share, 'ledger/compose.yaml'), compose(more));
  return first.type('cd /share/ledger && orion start compose.yaml --protect --yes --verbose 2>&1');
}

const statusOfVolume = async (): Promise<Volume['status']> =>
  (JSON.parse(await first.type('orion get volume ledger-data -o json')) as Volume).status;

/** Only ends a hang. */
const patienceMs = 400_000;

const untilMirrored = (owner: Machine): Promise<Volume['status']> =>
  until(
    `${owner.name} has the volume, with a current mirror`,
    async () => {
      const status = await statusOfVolume();
      assert.deepEqual([status.node, status.mirror?.state], [owner.name, 'current'], JSON.stringify(status));
      return status;
    },
    patienceMs,
  );

const untilTakesContainers = ({ name }: Machine): Promise<string> =>
  until(`${name} is ready, with its engine`, () =>
    first.type(`orion get nodes | grep '^${name} *ready.*,container'`),
  );

const installDrbd = (machine: Machine): Promise<string> =>
  machine.root('DEBIAN_FRONTEND=noninteractive dpkg -i --force-unsafe-io /share/packages/drbd-utils/*.deb');

export function synchronousVolume(): ReturnType<Scenario> {
  const writer = writerAt(port);
  /** Clients write during `act`. */
  const underWrites = (act: () => Promise<unknown>) => async (): Promise<void> => {
    await writer.start();
    try {
      await writer.assertNothingLost();
      await act();
      await writer.assertNothingLost();
    } finally {
      await writer.stop();
    }
  };
  return {
    async 'doctor names the package that synchronous volumes need'() {
      assert.match((await first.attempt('orion doctor')).stdout, /synchronous volumes: install .*drbd-utils/);
      await control('fetch', 'drbd-utils');
      await installDrbd(first);
      assert.match((await first.attempt('orion doctor')).stdout, /it can have synchronous volumes/);
    },

    async 'a third machine with a kernel and Docker joins'() {
      await Promise.all([supplyDocker(), third.power('kernel')]);
      await third.power('up');
      await installDrbd(third);
      await third.root(`${installDocker}
        docker import -c 'CMD ["/start"]' -c 'STOPSIGNAL SIGINT' /share/postgres.tar localhost/postgres`);
      await third.type(await first.type('orion cluster invite --agent --install'));
      await untilTakesContainers(third);
    },

    async '--protect suggests sync for a database, and x-orion converts its volume'() {
      await first.type('orion setting set orion-isolation off'); // These kernels lack nftables (own-kernel.sh).
      await first.type(`orion node cordon ${first.name}`);
      const [, suggested] = /add `(x-orion: .*)`/.exec(await start()) ?? assert.fail('it suggests nothing');
      await first.type(`orion node uncordon ${first.name}`);
      await underWrites(async () => {
        await start(suggested?.replace('10Gi', '256Mi'));
        await untilMirrored(third);
      })();
    },

    'its link outlasts a restart of the units on both machines': underWrites(async () => {
      const { device } = await untilMirrored(third);
      for (const machine of [third, first])
        await machine.root('systemctl restart orion-agent orion-replicas');
      await writer.assertNothingLost();
      assert.equal((await untilMirrored(third)).device?.link, device?.link);
    }),

    'it continues on the mirror after a pulled plug': underWrites(async () => {
      await third.power('pull');
      await writer.assertNothingLost();
      await third.power('up');
      await untilMirrored(first);
    }),

    'it moves back, and a reboot swaps the roles again': underWrites(async () => {
      await untilTakesContainers(third);
      await first.type(`orion volume move app/ledger ${third.name}`);
      await untilMirrored(third);
      await writer.assertNothingLost();
      await third.power('off');
      await third.power('up');
      await untilMirrored(first);
      const journal = await third.root('journalctl -q -b -1 -o cat _PID=1');
      assert.deepEqual(journal.match(/^.*(timed out|Failed unmounting).*/gm) ?? [], []);
    }),
  };
}
