// A Compose app after an update: the pin of its image, the data from before the update, and a newer image that was only reported.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { currentBuild } from '../build.ts';
import { eventually } from '../installed.ts';
import { registryImage } from '../servers.ts';
import type { Site } from '../site.ts';
import { assertStartChangesNothing, type Sample } from './sample.ts';
import { filesIn, soon, untilCopied } from './volumes.ts';

const volume = 'album-data';

/** Each version leaves a file with its name in the volume. */
const compose = `services:
  web:
    image: ${registryImage}
    restart: always
    command: [sh, -c, 'touch /data/$$(cat /version); exec sleep 86400']
    stop_grace_period: 1s
    volumes: ['data:/data']
volumes: { data: {} }
`;

/** Gives the tag another image. */
async function publish({ engine, servers }: Site, version: string): Promise<void> {
  const { directory, files } = present(engine, 'there is an engine');
  const layer = join(directory, 'version.tar');
  copyFileSync(files, layer);
  writeFileSync(join(directory, 'version'), version);
  execFileSync('tar', ['-rf', layer, '-C', directory, 'version']);
  await servers.publish(layer);
}

/** `writers`: the versions that have run on its data. */
async function untilRuns(
  site: Site,
  version: string,
  writers: readonly string[],
  build = currentBuild,
): Promise<void> {
  await eventually(`the ${version} version runs`, async () => {
    assert.equal(await site.orion(build, 'exec', 'album-web', '--', 'cat', '/version'), version);
    assert.deepEqual(Object.keys(await filesIn(site, volume)), writers);
    return true;
  });
}

export const updates: Sample = {
  level: 4,
  needsEngine: true,

  async write(site, { build, client }) {
    await publish(site, 'first');
    site.write('album/compose.yaml', compose);
    await site.orion(build, 'start', 'album/compose.yaml', '--wait');
    await untilCopied(site, volume);
    await publish(site, 'second');
    await site.orion(build, 'update', 'app/album', '--yes');
    await untilRuns(site, 'second', ['first', 'second'], build);
    await publish(site, 'third');
    assert.equal((await client.checkUpdates({ app: 'album' })).items.length, 1);
  },

  uses: {
    'the unchanged Compose file keeps the image of the update': (site) =>
      assertStartChangesNothing(site, 'album'),
    'the data from before the update is restored': async (site) => {
      const { id } = await eventually('the history has the kept data', async () =>
        (await site.client.volume(volume).history()).entries.find(({ kind }) => kind === 'kept'),
      );
      await site.client.volume(volume).restore({ at: id, as: 'from-update', ...soon() });
      assert.deepEqual(await filesIn(site, 'from-update'), { first: '' });
    },
  },

  usesOfEngine: {
    'the update of the release is undone with its data, by the pin of the earlier image': async (site) => {
      await site.orion(currentBuild, 'rollout', 'undo', 'app/album', '--with-data', '--yes');
      await untilRuns(site, 'first', ['first']);
    },
    'the app is updated again': async (site) => {
      await site.orion(currentBuild, 'update', 'app/album', '--yes', '--no-trial');
      await untilRuns(site, 'third', ['first', 'third']);
    },
  },
};
