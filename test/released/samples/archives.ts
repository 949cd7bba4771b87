// The large files of the peers: a pushed image, a built image and the tarball of a release.
// In a stored cluster nothing is built, and the pushed image has no programs, which keeps it small. The same holds without an engine.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { OrionClient } from '../../../src/client/index.ts';
import { blobsOf, engineNameOf, type ImageBlob } from '../../../src/model/services/stored-image.ts';
import { image, type TestEngine } from '../../agent/containers/engine.ts';
import { releasedLevels } from '../build.ts';
import { eventually } from '../installed.ts';
import type { Site } from '../site.ts';
import { apply, runJob, type Sample } from './sample.ts';

const digestOf = (data: Buffer): string => `sha256:${createHash('sha256').update(data).digest('hex')}`;

const engineOf = ({ engine, isStored }: Site): TestEngine | undefined => (isStored ? undefined : engine);

async function upload(client: OrionClient, data: Buffer): Promise<ImageBlob> {
  const blob = { digest: digestOf(data), bytes: data.length };
  async function* read(offset: number): AsyncGenerator<Buffer, void, undefined> {
    yield data.subarray(offset);
  }
  await client.uploadArchive({ ...blob, read });
  return blob;
}

/** No engine has seen this image, so a node must get it from the peers. */
async function pushImage(site: Site, client: OrionClient): Promise<void> {
  site.write('layer/note', 'from the pushed image\n');
  const tars = [execFileSync('tar', ['-c', '-C', site.path('layer'), 'note'])];
  const engine = engineOf(site);
  if (engine !== undefined) tars.unshift(readFileSync(engine.files));
  const layers = await Promise.all(tars.map((tar) => upload(client, tar)));
  const config = JSON.stringify({
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: {},
    rootfs: { type: 'layers', diff_ids: layers.map(({ digest }) => digest) },
  });
  await client.pushImage('note:1', {
    arch: process.arch,
    config: await upload(client, Buffer.from(config)),
    layers,
  });
}

export const archives: Sample = {
  level: 3,

  async write(site, { build, client }) {
    const { release: version, root } = site;
    const info = {
      version,
      build: `${version}+0`,
      level: releasedLevels[version],
      arch: 'arm64',
      node: '24',
    };
    site.write('orion/release.json', JSON.stringify(info));
    execFileSync('tar', ['-czf', 'orion.tar.gz', 'orion/release.json'], { cwd: root });
    await site.orion(build, 'release', 'upload', 'orion.tar.gz');
    await pushImage(site, client);
    if (engineOf(site) === undefined) return;
    site.write('images/Dockerfile', `FROM ${image}\nRUN echo from the built image > /note\n`);
    const command = ['/bin/cat', '/note'];
    await apply(site, build, 'images', {
      jobs: [
        { name: 'pushed', image: 'note:1', command },
        { name: 'built', source: '.', dockerfile: 'Dockerfile', command },
      ],
    });
    await runJob(site, 'built', build);
  },

  uses: {
    'every peer has the images and the release, with their digests': async (site) => {
      const [images, releases] = [await site.client.listAll('images'), await site.client.listAll('releases')];
      const blobs = images.items.flatMap(({ spec }) => spec.variants.flatMap(blobsOf));
      assert.deepEqual([images.items.length, releases.items.length], [site.engine === undefined ? 1 : 2, 1]);
      for (const { digest } of [...blobs, ...releases.items.map(({ spec }) => spec)]) {
        for (const machine of site.peers) {
          await eventually(`${machine.id} has ${digest}`, async () => {
            return digestOf(await site.download(machine, `/api/archives/${digest}/content`)) === digest;
          });
        }
      }
    },
  },

  usesOfEngine: {
    'a job runs in the pushed image': async (site) =>
      assert.match(await runJob(site, 'pushed'), /from the pushed image/),
    'a job runs in the built image, which the engine has lost, without a new build': async (site) => {
      const { items } = await site.client.listAll('images');
      const built = items.filter(({ spec }) => spec.reference === undefined);
      site.engine?.podman('rmi', '--force', ...built.flatMap(({ spec }) => spec.variants.map(engineNameOf)));
      assert.match(await runJob(site, 'built'), /from the built image/);
      assert.deepEqual((await site.client.listAll('images')).items, items);
    },
  },
};
