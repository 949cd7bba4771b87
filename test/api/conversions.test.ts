// The routes of `orion start --protect`, through a follower.

import { expect, test } from 'vitest';
import type { Survey } from '../../src/model/volumes/conversion-schema.ts';
import { surveyOriginals } from '../../src/protocol/agent/survey.ts';
import { CopyWorld } from '../control/copy-world.ts';
import { fakeAgents, serving } from '../dispatcher/fake-agents.ts';
import { followerOf } from './volume-follower.ts';

const survey = 'post /api/nodes/{name}/survey';
const convert = 'post /api/apps/{name}/convert';
const source = { kind: 'path', path: '/srv/old' };

test("a survey has the findings of the node's agent", async () => {
  const found = { findings: [{ kind: 'directory' as const, bytes: 5 }], isMeasuring: false, spareBytes: 9 };
  const agents = fakeAgents((node) =>
    node === 'n1' ? { calls: serving(surveyOriginals, () => found) } : undefined,
  );
  const world = await CopyWorld.with();
  const ask = await followerOf(world, { agents });
  const of = (name: string, path = source.path) => ({
    path: { name },
    body: { originals: [{ source: { ...source, path } }] },
  });
  expect(await ask<Survey>(survey, '200', of('n1'))).toEqual(found);
  await ask(survey, '503 BUSY', of('n2'));
  await world.pullPlug('n2');
  await ask(survey, '409 CONFLICT', of('n2'));
  await ask(survey, '404 NOT_FOUND', of('n9'));
  await ask(survey, '422 INVALID', of('n1', 'relative'));
});

test('a conversion begins, and fills no volume that has data', async () => {
  const world = await CopyWorld.with();
  const ask = await followerOf(world);
  const into = (...names: string[]) => ({
    path: { name: 'new' },
    body: { node: 'n1', volumes: names.map((volume) => ({ volume, source })) },
  });
  await ask(convert, '409 CONFLICT', into('data'));
  await ask(convert, '422 INVALID', into('files', 'files'));
  const { appliedIndex } = world.lab.state;
  await ask(convert, '409 CONFLICT', { ...into('data'), query: 'dryRun=true' });
  await ask(convert, '202', { ...into('files'), query: 'dryRun=true' });
  expect(world.lab.state.appliedIndex).toBe(appliedIndex);
  const { id } = await ask<{ id: string }>(convert, '202', into('files'));
  expect(world.row('files').status.operation).toMatchObject({ id, conversion: { app: 'new', source } });
  const paths = 'post /api/apps/{name}/paths';
  await ask(paths, '204', { path: { name: 'new' }, body: { view: 'volume' } });
  await ask(paths, '422 INVALID', { path: { name: 'new' }, body: { moved: { files: 'relative' } } });
});
