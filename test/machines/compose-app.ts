// The Compose app of test/apps/guestbook.ts on the three machines.

import assert from 'node:assert/strict';
import {
  guestbookImageName,
  guestbookImages,
  guestbookPassword,
  guestbookPort,
  visitsIn,
} from '../apps/guestbook.ts';
import { importOptions } from '../apps/images.ts';
import { until } from '../e2e/until.ts';
import { first, machines, onAll, replicasOf, second } from './fleet.ts';
import { control, type Machine, quoted } from './machine.ts';

/** A visit through `machine`. Resolves with the rows in PostgreSQL. */
export const visitApp = ({ address }: Pick<Machine, 'address'>): Promise<number> =>
  until(`the app responds at ${address}`, async () => {
    const url = `http://${address}:${guestbookPort}/cgi-bin/visit`;
    return visitsIn(await control('lan', 'curl', '-fsS', '--noproxy', '*', '-m', '5', url))[0];
  });

/** Starts it on the machine that later steps reboot. */
export async function startApp(): Promise<void> {
  for (const [part, image] of Object.entries(guestbookImages)) {
    const options = importOptions(image).map(quoted).join(' ');
    await second.root(`podman import -q ${options} /share/guestbook/${part}.tar ${guestbookImageName(part)}`);
  }
  await deployApp();
  await onAll(visitApp);
}

/** The machine must have its images. */
export async function deployApp(): Promise<void> {
  const others = machines.filter((machine) => machine !== second);
  for (const { name } of others) await first.type(`orion node cordon ${name}`);
  await first.type('cd /share/guestbook && orion start compose.yaml');
  for (const { name } of others) await first.type(`orion node uncordon ${name}`);
  for (const service of ['web', 'db', 'cache']) {
    const nodes = (await replicasOf(`guestbook-${service}`)).map(({ spec }) => spec.node);
    assert.deepEqual(nodes, [second.name]);
  }
  assert.doesNotMatch(await first.type('orion get services -o json'), new RegExp(guestbookPassword));
}

/** From a process on each machine, and from a container of the app to a process. */
export async function assertNamesWork(): Promise<void> {
  await onAll((machine) =>
    until(`${machine.name} reaches the app by its name`, async () =>
      visitsIn(await machine.root(`curl -fsS -m 5 http://guestbook-web.orion/cgi-bin/visit`)),
    ),
  );
  assert.equal(await first.type('orion exec guestbook-web -- wget -qO- http://shop.orion:3000/'), 'express');
}
