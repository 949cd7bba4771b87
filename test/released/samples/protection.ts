// A Compose app that was started with `--protect`: its directory has become a volume that fails over, and its file is mounted.

import assert from 'node:assert/strict';
import { present } from '../../../src/lib/assert.ts';
import { image } from '../../agent/containers/engine.ts';
import { currentBuild } from '../build.ts';
import { eventually } from '../installed.ts';
import type { Site } from '../site.ts';
import { assertStartChangesNothing, type Sample } from './sample.ts';
import { filesIn, soon, untilCopied } from './volumes.ts';

const page = 'written under Compose';
const title = 'the mounted file';

const compose = `services:
  web:
    image: ${image}
    restart: always
    command: [sh, -c, 'cat /title /pages/*; exec sleep 86400']
    stop_grace_period: 1s
    volumes: ['./pages:/pages', './title:/title:ro']
`;

const volumeOf = async ({ client }: Site): Promise<string> =>
  present((await client.app('diary')).status.volumes[0], 'the app has a volume');

async function untilSurvives({ client }: Site): Promise<void> {
  await eventually('the app survives the loss of its machine', async () => {
    const { survives, obstacles } = (await client.app('diary')).status;
    assert.equal(survives, 'yes', JSON.stringify(obstacles));
    return true;
  });
}

export const protection: Sample = {
  level: 4,
  needsEngine: true,

  async write(site, { build }) {
    site.write('diary/compose.yaml', compose);
    site.write('diary/title', `${title}\n`);
    site.write('diary/pages/monday', `${page}\n`);
    await site.orion(build, 'start', 'diary/compose.yaml', '--protect', '--yes');
    await untilSurvives(site);
  },

  uses: {
    'a start without --protect keeps the protection': (site) => assertStartChangesNothing(site, 'diary'),
    'the copy of the protected directory is restored': async (site) => {
      const volume = await volumeOf(site);
      await untilCopied(site, volume);
      const { entries } = await site.client.volume(volume).history();
      const copy = entries.find(({ kind }) => kind === 'copy');
      const at = present(copy, 'the history has the copy').id;
      await site.client.volume(volume).restore({ at, as: 'from-protected', ...soon() });
      assert.deepEqual(await filesIn(site, 'from-protected'), { monday: `${page}\n` });
    },
  },

  usesOfEngine: {
    'the protected app moves with its data and its file, and still survives': async (site) => {
      await untilSurvives(site);
      const volume = await volumeOf(site);
      const holder = present(
        (await site.client.get('volumes', volume)).status.holders?.[0],
        'it has a holder',
      );
      await site.client.volume(volume).move(holder, soon());
      await untilSurvives(site);
      const read = await eventually('it runs there', () =>
        site.orion(currentBuild, 'exec', 'diary-web', '--', 'cat', '/title', '/pages/monday'),
      );
      assert.equal(read, `${title}\n${page}\n`);
    },
  },
};
