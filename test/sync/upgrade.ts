// A fleet of the previous release becomes one of this build, one machine at a time, while its clients write.

import assert from 'node:assert/strict';
import { supportedLevel } from '../../src/model/level.ts';
import { currentBuild, previousRelease } from '../released/build.ts';
import type { Fleet, Step } from './fleet.ts';

export function upgrade(fleet: Fleet): readonly Step[] {
  const readLinks = async (): Promise<unknown> =>
    (await fleet.client.list('volumes')).items.map(({ status }) => [status.node, status.device?.link]);

  async function upgradeMachine(role: 'mirror' | 'owner' | 'third'): Promise<void> {
    const [{ [role]: guest }, links] = [await fleet.roles(), await readLinks()];
    await guest.peer.kill('SIGTERM');
    guest.peer.mainFile = currentBuild.mainFile;
    await guest.powerOn();
    await fleet.cluster.ready();
    await guest.replaceAgent(currentBuild.mainFile);
    await fleet.until(`${guest.name} has the agent of this build`, async () => {
      const { nodes } = await fleet.client.stats();
      return nodes[guest.name]?.level === supportedLevel;
    });
    await fleet.untilWrites();
    await fleet.untilCurrent();
    assert.deepEqual(await readLinks(), links);
  }

  return [
    [`the mirror is upgraded from ${previousRelease}, and stays linked`, () => upgradeMachine('mirror')],
    ['the owner is upgraded, and keeps its volumes', () => upgradeMachine('owner')],
    [
      'the third machine is upgraded, and the level rises',
      async () => {
        await upgradeMachine('third');
        await fleet.until(
          'the level is that of this build',
          async () => (await fleet.client.cluster()).level?.active === supportedLevel,
        );
        await fleet.compareImages();
      },
    ],
  ];
}
