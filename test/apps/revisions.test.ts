// A revert and an undo run the image and the files of the earlier revision, and an edit takes a moved tag, on a real engine.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';

const tag = 'localhost/site:1';

const compose = (conf: string, level: string): string => `name: site
services:
  web:
    image: ${tag}
    restart: unless-stopped
    stop_grace_period: 0s
    environment: { LEVEL: ${level} }
    configs: [{ source: conf, target: /etc/conf }]
    volumes: ["data:/data"]
    command: [sh, -ec, '. /etc/conf; echo $$VERSION >> /data/ran; test $$VERSION != bad; echo $$VERSION $$TITLE > /data/page; sleep 9999']
    healthcheck: { test: [CMD, 'true'], interval: 1s }
configs: { conf: { content: ${JSON.stringify(conf)} } }
volumes: { data: {} }
`;

journey(
  'revisions',
  (step) => {
    let lab: AppLab;
    beforeAll(async () => {
      lab = await AppLab.start();
    });
    afterAll(() => lab.close());

    function moveTag(version: string): void {
      const { engine } = lab.node;
      const container = engine.cli('create', image).trim();
      engine.cli('commit', '--change', `ENV VERSION=${version}`, container, tag);
      engine.cli('rm', container);
    }

    async function start(conf: string, level = 'info'): Promise<number | null> {
      fs.writeFileSync(join(lab.directory, 'compose.yaml'), compose(conf, level));
      return (await lab.orion('start', 'compose.yaml', '--yes')).exitCode;
    }

    /** The page of the one replica, once the current revision is complete. */
    async function page(): Promise<string> {
      await lab.cluster.until('the revision is complete', async () => {
        const { stdout } = await lab.orion('rollout', 'history', 'site-web', '-o', 'json');
        return (JSON.parse(stdout) as { items: { result: string }[] }).items[0]?.result === 'complete';
      });
      return (await lab.exec('site-web', 'cat /data/page')).stdout.trim();
    }

    step(
      'a pull that fails on data waits, and its hint restores the data and the image, whose tag has moved',
      async () => {
        moveTag('good');
        expect(await start('TITLE=home')).toBe(0);
        moveTag('bad');
        const { exitCode, stderr } = await lab.orion('restart', 'site-web', '--pull', '--wait');
        const hint = /back: orion (rollout undo app\/site --with-data --to-revision \d+)/;
        expect([exitCode, stderr]).toEqual([1, expect.stringMatching(hint)]);
        const [, undo = ''] = hint.exec(stderr) ?? [];
        expect((await lab.orion(...undo.split(' '), '--yes')).exitCode).toBe(0);
        expect(await page()).toBe('good home');
        expect((await lab.exec('site-web', 'cat /data/ran')).stdout).toBe('good\ngood\n');
      },
    );

    step('a broken config is reverted, and the start of a fix succeeds', async () => {
      expect(await start('TITLE="typo')).toBe(1);
      expect(await page()).toBe('good home');
      expect(await start('TITLE=fixed')).toBe(0);
      expect(await page()).toBe('good fixed');
    });

    step('an edit keeps the image until a user moves the tag again', async () => {
      expect([await start('TITLE=fixed', 'debug'), await page()]).toEqual([0, 'good fixed']);
      moveTag('better');
      expect([await start('TITLE=fixed', 'trace'), await page()]).toEqual([0, 'better fixed']);
    });
  },
  { skip: !canRunApps },
);
