// A followed repository with a deployed commit.

import assert from 'node:assert/strict';
import type { OrionClient } from '../../../src/client/index.ts';
import { commitFiles } from '../../git/commit-files.ts';
import { gitUrl } from '../servers.ts';
import type { Site } from '../site.ts';
import { manifestOf, printing, type Sample, untilLogged } from './sample.ts';

function commit(site: Site, page: string): void {
  const manifest = manifestOf('blog', { services: [{ name: 'blog', source: '.', ...printing('page') }] });
  commitFiles(site.path('git/blog'), { 'orion.json': manifest, page: `${page}\n` });
}

/** Resolves with the number of revisions of the service. */
async function sync(client: OrionClient): Promise<number> {
  const { status } = await client.repository('blog').sync({ signal: AbortSignal.timeout(60_000) });
  assert.deepEqual([status.poll?.error, status.deployments[0]?.state], [undefined, 'deployed']);
  return (await client.revisions('blog')).items.length;
}

export const git: Sample = {
  level: 3,

  async write(site, { build, client }) {
    commit(site, 'the first page');
    await site.orion(build, 'git', 'follow', 'blog', `${gitUrl}/blog#main`);
    await sync(client);
  },

  uses: {
    'the repository deploys only a new commit': async (site) => {
      assert.equal(await sync(site.client), 1);
      commit(site, 'the second page');
      assert.equal(await sync(site.client), 2);
      await untilLogged(site, 'blog', 'the second page');
    },
  },
};
