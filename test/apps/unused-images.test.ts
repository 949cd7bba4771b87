// Agent and leader agree on which images a real engine may lose. test/agent/containers/images.test.ts covers how a pull is recorded.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AppLab, canRunApps, image } from './app-lab.ts';

test.skipIf(!canRunApps)('a pulled image stays while a revision names it', async () => {
  const lab = await AppLab.start();
  onTestFinished(() => lab.close());
  const { agent, engine } = lab.node;
  const container = engine.cli('create', image).trim();
  const pulled = ['first', 'second', 'stray'].map((name) => {
    const tag = `localhost/${name}:1`;
    engine.cli('commit', '--change', `ENV NAME=${name}`, container, tag);
    const id = engine.cli('image', 'inspect', '--format', '{{.Id}}', tag).trim();
    return [id.replace(/^(sha256:)?/, 'sha256:'), [tag]];
  });
  engine.cli('rm', container);
  const images = (): string =>
    engine
      .cli('images', '--format', '{{.Repository}}')
      .match(/(?<=localhost\/)\w+$/gm)
      ?.toSorted()
      .join() ?? '';

  await agent.kill();
  for (const name of ['first', 'second'])
    await lab.apply('shop', {
      services: [{ name: 'web', image: `localhost/${name}:1`, stop: { graceSeconds: 0 } }],
    });
  const record = { format: 1, images: Object.fromEntries(pulled) };
  writeFileSync(join(agent.dataDir, 'pulled-images.json'), JSON.stringify(record));
  agent.start();
  await lab.cluster.until('an image is removed', () => agent.log().includes('removed unused images'));
  expect(images()).toBe('busybox,first,second');

  await lab.apply('shop', { services: [] });
  await lab.cluster.until('only the image of the user is left', () => images() === 'busybox');
});
