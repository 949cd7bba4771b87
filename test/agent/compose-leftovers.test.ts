// Which containers of the engine belong to a Compose project.

import { expect, test } from 'vitest';
import { leftoversOf } from '../../agent/volumes/conversion/containers.ts';
import type { ImportEngine } from '../../agent/volumes/history/import-source.ts';

test.each<[Record<string, string>, string | undefined]>([
  [{ old: 'blog.yaml', blog: 'other.yaml' }, 'blog'],
  [{ shop: 'shop.yaml', old: 'blog.yaml' }, 'old'],
  [{ shop: 'shop.yaml' }, undefined],
  [{ live: 'blog.yaml', test: 'blog.yaml' }, undefined],
])('of the projects %j in one directory, blog.yaml gets the containers of %s', async (files, expected) => {
  const containers = Object.entries(files).map(([project, file]) => ({
    Id: project,
    Names: [project],
    Labels: {
      'com.docker.compose.project': project,
      'com.docker.compose.project.working_dir': '/stacks',
      'com.docker.compose.project.config_files': `/stacks/${file},/stacks/common.yaml`,
    },
  }));
  const engine = {
    ask: ({ path }: { path: string }) =>
      Promise.resolve(path.startsWith('/containers/json') ? containers : {}),
  } as ImportEngine;
  const project = { name: 'blog', directory: '/stacks', file: 'blog.yaml', services: [] };
  expect((await leftoversOf(project, engine)).project).toBe(expected);
});
