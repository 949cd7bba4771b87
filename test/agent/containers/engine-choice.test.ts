// Which of two engines an agent uses. The test plays both, on sockets in a temporary directory.

import { once } from 'node:events';
import { realpathSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EngineChoice } from '../../../agent/runtimes/containers/engine-choice.ts';
import { temporaryDirectory } from '../rig.ts';

/** `agents`: one container for each. */
async function serve(socket: string, agents: readonly string[] = []): Promise<Server> {
  const containers = agents.map((agent) => ({ Labels: { 'orion.agent': agent } }));
  const server = createServer((_request, response) => response.end(JSON.stringify(containers)));
  await once(server.listen(socket), 'listening');
  onTestFinished(() => void server.close());
  return server;
}

function machine(): { docker: string; podman: string; agent: (hasVolumes?: boolean) => EngineChoice } {
  const directory = realpathSync(temporaryDirectory());
  const [docker, podman] = [join(directory, 'docker.sock'), join(directory, 'podman.sock')];
  const agent = (hasVolumes = false): EngineChoice =>
    new EngineChoice({
      directory,
      agentId: 'a',
      sockets: () => [docker, podman],
      hasVolumes: () => hasVolumes,
    });
  return { docker, podman, agent };
}

test('a socket that does not respond hides no engine that does', async () => {
  const { docker, podman, agent } = machine();
  const choice = agent();
  expect(await choice.probe()).toEqual({ kind: 'absent' });
  writeFileSync(docker, '');
  expect(await choice.probe()).toEqual({
    kind: 'unusable',
    problem: expect.stringContaining(`Docker does not listen at ${docker}`),
  });
  await serve(podman);
  expect([await choice.probe(), choice.socket]).toEqual([{ kind: 'usable' }, podman]);
});

test('without a record, an agent takes the engine that has its containers', async () => {
  const { docker, podman, agent } = machine();
  await serve(docker, ['another']);
  await serve(podman, ['a']);
  await agent().probe();
  expect(agent().socket).toBe(podman);
});

test('an agent keeps to its engine when another appears, and waits for it if it has volumes there', async () => {
  const { docker, podman, agent } = machine();
  const server = await serve(podman);
  agent().keep(podman);
  await serve(docker);
  const [withVolumes, without] = [agent(true), agent()];
  expect([await without.probe(), without.socket]).toEqual([{ kind: 'usable' }, podman]);
  await once(server.close(), 'close');
  expect([(await withVolumes.probe()).kind, withVolumes.socket]).toEqual(['unusable', podman]);
  expect([await without.probe(), without.socket]).toEqual([{ kind: 'usable' }, docker]);
});
