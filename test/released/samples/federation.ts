// A second cluster that is a member of the first.

import assert from 'node:assert/strict';
import { currentBuild } from '../build.ts';
import { accessTo, clientFor, eventually, orionOf } from '../installed.ts';
import type { Site } from '../site.ts';
import type { Sample } from './sample.ts';

async function untilLinked(site: Site): Promise<void> {
  const member = clientFor({ ...site.access, cluster: 'cabin' });
  await eventually('the hub reaches its member', () => member.get('settings', 'place'));
}

export const federation: Sample = {
  level: 3,

  async write(site, { build, client }) {
    const { cabin } = site;
    site.write('cabin/.keep', '');
    await cabin.start(build, ['init', '--name', 'cabin']);
    await cabin.stop();
    await cabin.startUnit('peer', build);
    const orion = (...args: string[]): Promise<string> => orionOf(build, site.path('cabin'), ...args);
    await orion('setting', 'set', 'place', 'by the lake');
    await orion('federation', 'join', (await client.inviteCluster('cabin')).token, '--allow', 'developer');
  },

  probe: untilLinked,

  uses: {
    'the member links again with this build, and accepts a write of the hub': async (site) => {
      await site.cabin.stopUnit('peer');
      await site.cabin.startUnit('peer', currentBuild);
      await untilLinked(site);
      await clientFor({ ...site.access, cluster: 'cabin' }).putSetting('visitor', 'the hub');
      const own = clientFor(accessTo(site.path('cabin'), [site.cabin]));
      assert.equal((await own.get('settings', 'visitor')).spec.data, 'the hub');
    },
  },
};
