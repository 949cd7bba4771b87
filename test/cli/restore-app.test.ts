// `orion volume restore app/NAME`: what `--yes` agrees to.

import { expect, test } from 'vitest';
import type { HistoryEntry } from '../../src/model/volumes/history-schema.ts';
import { momentsOf } from '../../src/model/volumes/moments.ts';
import { FakeApi, problem } from './fake-api.ts';
import { volume } from './objects.ts';
import { orion } from './terminal.ts';

const backup = (id: string, day: number) =>
  ({ id, kind: 'backup', time: `2001-01-0${day}T00:00:00.000Z` }) as HistoryEntry;

function ofShop(name: string, spec = {}) {
  const row = volume(name, { usedBy: [] });
  return { ...row, spec, metadata: { ...row.metadata, owner: 'shop' } };
}

test.each([
  ['only a later backup', {}, [backup('22222222', 2)], ['--at', '2001-01-01T12:00:00Z'], false],
  ['a backup that is not listed', { backup: { to: 'nas' } }, [], [], false],
  ['only a later backup', {}, [backup('22222222', 2)], ['--at', '11111111'], true],
  ['no backups', {}, [], [], true],
])('a volume with %s is left out only on purpose (%#)', async (_name, spec, entries, at, isSent) => {
  const group = [
    { volume: ofShop('db'), entries: [backup('11111111', 1)] },
    { volume: ofShop('files', spec), entries },
  ];
  const none = { body: { items: [], resourceVersion: '7' } };
  const api = await FakeApi.start({
    'GET /api/nodes': none,
    'GET /api/services': none,
    'GET /api/jobs': none,
    'GET /api/volumes': { body: { items: group.map((one) => one.volume), resourceVersion: '7' } },
    'GET /api/apps/shop/volumes/history': {
      body: { groups: [['db', 'files']], moments: momentsOf(group), warnings: [] },
    },
    'POST /api/apps/shop/volumes/restore': problem(409, 'CONFLICT', 'it was sent'),
  });
  const { stderr } = await orion(['volume', 'restore', 'app/shop', ...at, '--yes', '--peers', api.url]);
  expect(stderr).toContain(isSent ? 'it was sent' : '`orion volume restore app/shop --at 11111111`');
});
