// `git push` of a Dockerfile and of a Compose app, to a node with a real engine.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Clone } from '../deploy/clone.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';

describe.skipIf(!canRunApps)('a push of containers', () => {
  let lab: AppLab;

  beforeAll(async () => {
    lab = await AppLab.start();
  });
  afterAll(() => lab?.close());

  const newClone = (): Promise<Clone> =>
    Clone.create(lab.directory, { ORION_PEERS: `http://${lab.stranger.address}:6060` });

  /** `page`: the response at the address that it prints. */
  async function push(clone: Clone, app: string): Promise<{ output: string; page: string }> {
    const variables = Object.entries(clone.env).map((pair) => pair.join('='));
    const command = ['git', '-C', clone.directory, 'push', `orion:///${app}`, 'main'];
    const { exitCode, stderr: output } = await lab.stranger.run('env', [...variables, ...command]);
    if (exitCode !== 0) throw new Error(output);
    const [url = ''] = /^http:\S+/m.exec(output) ?? [];
    return { output, page: await lab.cluster.until(`"${url}" responds`, () => lab.fetch(lab.stranger, url)) };
  }

  test('prints the build of a Dockerfile, and an address that serves its image', async () => {
    const clone = await newClone();
    await clone.commit({
      Dockerfile: `FROM ${image}\nRUN echo $((6 * 7)) | tee /www/index.html\nEXPOSE 80\nSTOPSIGNAL SIGKILL\n`,
    });
    expect(await push(clone, 'built')).toEqual({
      output: expect.stringContaining('built[0] | 42'),
      page: '42\n',
    });
  });

  test('is refused while Compose has the data of the project on a node', async () => {
    const clone = await newClone();
    lab.node.engine.cli('volume', 'create', 'blog_db');
    const project = { services: { web: { image, volumes: ['db:/db'] } }, volumes: { db: {} } };
    await clone.commit({ 'compose.yaml': JSON.stringify(project) });
    await expect(push(clone, 'blog')).rejects.toThrow('that Compose has on pi-1 (volume blog_db)');
  });

  test('finds the data and the generated password of the previous commit, and its own mounted files', async () => {
    const clone = await newClone();
    const web = {
      image,
      command: ['sh', '-c', 'echo $$(cat /word) $$PASSWORD >> /data/index.html; httpd -f -h /data'],
      environment: { PASSWORD: '$SERVICE_PASSWORD_WEB' },
      volumes: ['./data:/data', './word:/word:ro'],
      ports: ['8080:80'],
      stop_grace_period: '0s',
    };
    await clone.commit({ 'compose.yaml': JSON.stringify({ services: { web } }), word: 'one' });
    await push(clone, 'shop');
    await clone.commit({ word: 'two' });
    expect((await push(clone, 'shop')).page).toMatch(/^one (\w+)\n(?:.*\n)*two \1\n$/);
  });
});
