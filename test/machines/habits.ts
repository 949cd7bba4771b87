// The habits of an owner whose project `photos` orion has taken over. None of them starts a second PostgreSQL on its data.

import assert from 'node:assert/strict';
import { until } from '../e2e/until.ts';
import type { Engine } from './engines.ts';
import { first, rebootDatabaseMachine, second, third, untilThreeVote } from './fleet.ts';

const database = 'photos-database-1';

export function habitSteps(engine: Engine, socket: string): Record<string, () => Promise<void>> {
  const compose = `env DOCKER_HOST=unix://${socket} /share/docker-compose --project-directory /home/tester/photos`;
  const inDatabase = (script: string): Promise<string> =>
    until('PostgreSQL responds under its name', () =>
      second.root(`${engine} exec ${database} sh -ec '${script}'`),
    );
  const running = (): Promise<string> =>
    second.root(`${engine} ps -q --no-trunc --filter name=photos | sort`);
  const processes = (): Promise<string> =>
    second.root(
      `for id in $(${engine} ps -q --filter name=photos); do ${engine} inspect -f '{{.State.Pid}}' $id; done | sort`,
    );

  async function assertHarmless(): Promise<void> {
    const before = [await running(), await processes()];
    for (const line of [
      `${compose} up -d`,
      `${compose} up -d --force-recreate database`,
      'systemctl start photos',
    ])
      await assert.rejects(second.root(line), /already in use|photos\.service/, line);
    await second.root(`${compose} down --remove-orphans`);
    if (before[0] === '') await assert.rejects(second.root(`${engine} start ${database}`), /orion/);
    assert.deepEqual([await running(), await processes()], before);
  }

  const untilNoneRuns = (): Promise<unknown> =>
    until('its containers have stopped', async () => (await running()) === '');

  return {
    'its containers have the names of the originals, and Compose and a systemd unit fail': async () => {
      await second.root(`printf '[Service]\\nType=oneshot\\nExecStart=${compose} up -d\\n[Install]\\nWantedBy=multi-user.target\\n' \\
        > /etc/systemd/system/photos.service; systemctl enable -q photos`);
      await inDatabase('psql -U postgres -c "create table habits as select 7 as n"; echo kept > /plugin');
      await second.root(`${engine} exec photos_server true`);
      await assertHarmless();
    },
    'they also fail while the app is stopped, and in a reboot, and its container keeps its files':
      async () => {
        const before = await running();
        await first.type('orion stop app/photos');
        await untilNoneRuns();
        await assertHarmless();
        await first.type('orion start app/photos --wait');
        await rebootDatabaseMachine();
        await untilThreeVote();
        assert.equal(
          await inDatabase('cat /plugin; psql -U postgres -Atc "select n from habits"'),
          'kept\n7',
        );
        await until('the same containers run', async () => (await running()) === before);
        assert.equal(await second.root('systemctl is-failed photos'), 'failed');
      },
    'they also fail while the app is on another machine, from which it returns with its rows': async () => {
      await first.type(`orion volume move app/photos ${third.name}`);
      await until('PostgreSQL responds there', () =>
        third.root(`${engine} exec ${database} psql -U postgres -c 'update habits set n = 8'`),
      );
      await untilNoneRuns();
      await until('placeholders have the names', async () => {
        const names = await second.root(
          `${engine} ps -a --filter label=orion.placeholder --format '{{.Names}}'`,
        );
        return names.split('\n').length === 4;
      });
      await assertHarmless();
      await first.type(`orion volume move app/photos ${second.name}`);
      assert.equal(await inDatabase('test ! -e /plugin; psql -U postgres -Atc "select n from habits"'), '8');
    },
  };
}
