import { expect, test } from 'vitest';
import { nodeRow, serviceRow } from './fake-rows.ts';
import { app, peer, problemIn, useApi } from './harness.ts';

useApi();

test('the leader tells what is used; what does not exist is named', async () => {
  peer.write({ after: serviceRow('hello') }, { after: nodeRow('n1') });
  expect((await app.inject('/api/usage')).json()).toEqual({ at: 1, nodes: [], replicas: [] });
  expect((await app.inject('/api/services/hello/usage')).json()).toMatchObject({ stepSeconds: 10 });
  expect(problemIn(await app.inject('/api/services/nothing/usage'))).toEqual([404, 'NOT_FOUND']);
  expect(problemIn(await app.inject('/api/nodes/nothing/usage'))).toEqual([404, 'NOT_FOUND']);
  const silent = await app.inject('/api/nodes/n1/usage');
  expect(problemIn(silent)).toEqual([404, 'NOT_FOUND']);
  expect(silent.body).toContain('is not connected');
});

test('a peer that does not lead, and knows no leader, says so', async () => {
  peer.setTerm(undefined);
  expect(problemIn(await app.inject('/api/usage'))).toEqual([503, 'NO_LEADER']);
});
