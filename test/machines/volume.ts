// PostgreSQL in a container whose volume leaves the second machine twice: in a drain, and by an automatic failover.

import assert from 'node:assert/strict';
import type { Volume } from '../../src/model/objects.ts';
import type { VolumeHistory } from '../../src/model/volumes/history-schema.ts';
import { until } from '../e2e/until.ts';
import { apply, databasePort, first, second, third, writerAt } from './fleet.ts';

const port = databasePort + 1;

export const ledgerWriter = writerAt(port);

const service = {
  name: 'ledger',
  image: 'localhost/postgres',
  container: { pull: 'never' },
  mounts: [{ volume: 'ledger', target: '/data' }],
  ports: [{ name: 'sql', target: databasePort, publish: port }],
};

const volume = { name: 'ledger', pauseSeconds: 60, failover: { afterSeconds: 20 } };

const untilVolume = (what: string, holds: (status: Volume['status']) => boolean): Promise<unknown> =>
  until(`the volume ${what}`, async () => {
    const { status } = JSON.parse(await first.type('orion get volume ledger -o json')) as Volume;
    assert.ok(holds(status), JSON.stringify(status));
    return true;
  });

const untilCopied = (): Promise<unknown> =>
  untilVolume('has a copy', ({ copies, epoch }) => copies?.[0]?.epoch === epoch);

export async function start(): Promise<void> {
  // An earlier scenario may have written to another cluster.
  await ledgerWriter.stop();
  ledgerWriter.acknowledged.length = 0;
  await first.type(`orion node cordon ${first.name} && orion node cordon ${third.name}`);
  await apply(service, { volumes: [volume] });
  await first.type(`orion node uncordon ${first.name} && orion node uncordon ${third.name}`);
  await ledgerWriter.start();
  await untilCopied();
}

export async function assertMovedAway(): Promise<void> {
  await untilVolume('has moved', ({ node, epoch }) => node !== second.name && epoch === 2);
  await ledgerWriter.assertNothingLost();
}

export async function moveBack(): Promise<void> {
  await first.type(`orion volume move ledger ${second.name}`);
  await ledgerWriter.assertNothingLost();
  await untilVolume('may fail over', ({ fence }) => fence?.acknowledged === true);
}

/** Only rows that are younger than the last copy may be lost. */
export async function assertFailsOver(pullPlug: () => Promise<unknown>): Promise<void> {
  const copied = ledgerWriter.acknowledged.length;
  await first.type('orion volume copy ledger');
  await pullPlug();
  await ledgerWriter.stop();
  ledgerWriter.acknowledged.splice(copied);
  await untilVolume('has failed over', ({ node }) => node !== second.name);
  await ledgerWriter.start();
  await ledgerWriter.assertNothingLost();
}

/** After the return of the second machine. */
export async function assertSetAside(): Promise<void> {
  const { path } = await until('its former node has set the directory aside', async () => {
    const { entries } = JSON.parse(await first.type('orion volume history ledger -o json')) as VolumeHistory;
    return entries
      .filter((one) => one.kind === 'kept')
      .find(({ node, reason }) => node === second.name && reason === 'failover');
  });
  assert.equal(await second.root(`stat -c '%u %a' ${path}/PG_VERSION`), '999 600');
  assert.equal(await second.root('podman ps --quiet --filter name=ledger'), '');
  await ledgerWriter.assertNothingLost();
}

export async function remove(): Promise<void> {
  await ledgerWriter.stop();
  await first.type('orion delete service ledger');
  await until(
    'the volume is deleted',
    async () => (await first.attempt('orion delete volume ledger --yes')).isOk,
  );
}
