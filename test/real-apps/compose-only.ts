// The control, without orion: every image works under Compose, and every integrity check finds damage.

import assert from 'node:assert/strict';
import { messageOf } from '../../src/lib/errors.ts';
import { until } from '../e2e/until.ts';
import { computer } from '../machines/fleet.ts';
import type { Steps } from '../machines/steps.ts';
import type { RealApp } from './app.ts';
import { forAllApps, images } from './apps.ts';
import { registryAddress } from './images/registry.ts';
import { Ledger, untilReady } from './ledger.ts';
import { ComposeProject } from './sites.ts';

const projectOf = (app: RealApp): ComposeProject => new ComposeProject(computer, app);

const filesWith = (override: string): string => `-f compose.yaml -f ${override}`;

export function composeOnly(): Steps {
  const ledger = new Ledger();
  const provenImages = new Set<string>();

  async function assertWorks(app: RealApp): Promise<void> {
    await ledger.assertIntact(app, projectOf(app));
    const running = await projectOf(app).compose(`ps --status running --format '{{.Image}}'`);
    for (const image of running.split('\n')) provenImages.add(image);
  }

  async function startEmpty(app: RealApp, files = ''): Promise<void> {
    const project = projectOf(app);
    await project.create();
    await project.compose(`${files} up -d`);
    await ledger.begin(app, project, 'first');
    await assertWorks(app);
  }

  return {
    'each app starts empty, and gets data': () => forAllApps(startEmpty),

    'updates keep the data': () =>
      forAllApps(async (app) => {
        if (app.update === undefined) return;
        await projectOf(app).compose(`${filesWith(app.update)} up -d`);
        await untilReady(app, projectOf(app));
        await ledger.write(app, projectOf(app), 'updated');
        await assertWorks(app);
      }),

    'each integrity check finds damage': () =>
      forAllApps(async (app) => {
        const project = projectOf(app);
        for (const check of app.checks) {
          const { service, script, needsRestart, finding } = check.damage;
          await project.exec(service, script);
          if (needsRestart) await project.compose(`restart --no-deps ${service}`);
          await untilReady(app, project);
          assert.match(await check.run(project).then(() => `${check.name} has passed`, messageOf), finding);
        }
      }),

    'an incompatible version refuses the data, and works without it': () =>
      forAllApps(async (app) => {
        const project = projectOf(app);
        if (app.incompatible !== undefined) {
          const { file, refusal } = app.incompatible;
          await assert.rejects(project.compose(`${filesWith(file)} up --wait`));
          await until('it says why', async () => refusal.test(await project.compose('logs')), 10_000);
          await project.compose('down --volumes');
          await startEmpty(app, filesWith(file));
        }
        await project.compose('down --volumes --timeout 0');
      }),

    'every image has run': async () =>
      assert.deepEqual(provenImages, new Set(images.map(({ name }) => `${registryAddress}/${name}`))),
  };
}
