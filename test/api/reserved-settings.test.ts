import { expect, test } from 'vitest';
import { dnsSetting } from '../../src/model/network/dns-zones.ts';
import { peer, problemIn, put, useApi } from './harness.ts';

useApi();

test('a setting that the cluster reads itself is checked before it is written', async () => {
  const refused = await put(dnsSetting, { data: '- zone: example.org\n  provider: nobody\n' });
  expect(problemIn(refused)).toEqual([422, 'INVALID']);
  expect(refused.json().errors).toEqual([
    { path: '[0].provider', line: 2, message: expect.stringContaining('write one of') as string },
  ]);
  expect(problemIn(await put(dnsSetting, { data: '{ not: [yaml' }))).toEqual([400, 'MALFORMED']);
  expect(peer.proposed).toEqual([]);
  await put(dnsSetting, { data: '- { zone: example.org, provider: local }' });
  await put('any', { data: '{ not: [yaml' });
  expect(peer.proposed).toHaveLength(2);
});
