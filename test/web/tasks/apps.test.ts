// The daily chores on the page of an app, with a real engine, registry and restic. Each count of clicks starts at the overview.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { present } from '../../../src/lib/assert.ts';
import type { Service, Volume } from '../../../src/model/objects.ts';
import { AppLab, canRunApps, image } from '../../apps/app-lab.ts';
import { packBusybox } from '../../apps/engines.ts';
import { forwardPort } from '../../apps/forward-port.ts';
import { hasRegistry, RealRegistry } from '../../apps/real-registry.ts';
import { canDraw } from '../../e2e/tmux.ts';
import { journey } from '../../journey.ts';
import { madeDirectory } from '../../made-directory.ts';
import { button, hasChromium, screenDefects, see, visit } from '../browser.ts';
import { logIn } from '../shop.ts';
import { type Laptop, openLaptop } from './home-lab.ts';
import { countClicks } from './rig.ts';

const composeFile = (registry: string, library: string): string => `name: photos
x-orion: { update: { tags: '^1' } }
services:
  db:
    image: ${image}
    restart: always
    command: [sh, -c, 'trap exit TERM; echo the database is open; sleep 9999 & wait']
    volumes: ['db:/db']
  web:
    image: ${registry}/photos:1.0
    restart: always
    depends_on: [db]
    ports: ['8080:80']
    healthcheck: { test: [CMD, wget, -qO-, 'http://127.0.0.1/'], interval: 3s }
    volumes: ['${library}:/library']
volumes: { db: {} }
`;

const photo = '<b>beach & "sün" #1.jpg';
const timeout = 600_000;

journey(
  'the chores of an app (needs chromium, an engine and a registry)',
  (step) => {
    let lab: AppLab;
    let registry: RealRegistry;
    let laptop: Laptop;
    let page: Page;
    let base: Buffer;

    const link = (name: string | RegExp, within: Page | Locator = page): Locator =>
      within.getByRole('link', { name, exact: true }).first();
    const panel = (name: string | RegExp): Locator => page.getByRole('region', { name, exact: true });
    const row = (text: string | RegExp): Locator =>
      page
        .getByRole('listitem')
        .filter({ has: page.getByText(text, { exact: true }) })
        .first();
    const dialog = (): Locator => page.getByRole('dialog');
    const looksRight = async (name: string) => expect.soft(await screenDefects(page, name)).toEqual([]);
    const onApp = (task: () => Promise<unknown>): Promise<number> =>
      countClicks(page, () => link('photos').click().then(task));
    const list = async <T>(kind: string): Promise<T[]> =>
      JSON.parse(await laptop.orion('get', kind, '-o', 'json')).items;
    const revisions = async () => (await list<Service>('services')).map(({ status }) => status.revision);
    const shell = async (script: string): Promise<string> =>
      (await laptop.orion('exec', 'photos-web', '--', 'sh', '-c', `cd /library; ${script}`))
        .trim()
        .replaceAll('\n', ' ');
    const untilRuns = async (state: string) =>
      await expect.poll(() => shell('cat /version; ls'), { timeout: 180_000, interval: 2_000 }).toBe(state);

    function publish(tag: string, migration = ':'): Promise<string> {
      fs.writeFileSync(join(lab.directory, 'version'), `${tag}\n`);
      const layer = execFileSync('tar', ['-C', lab.directory, '-c', 'version']);
      const script = `trap exit TERM; ${migration}; echo serving ${tag}; httpd -f -h /www & wait`;
      return registry.push('photos', tag, [base, layer], { Env: ['PATH=/bin'], Cmd: ['sh', '-c', script] });
    }

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2 });
      registry = await RealRegistry.start(join(lab.directory, 'registry'));
      base = fs.readFileSync(packBusybox(lab.directory));
      const library = join(lab.directory, '../library');
      fs.mkdirSync(join(library, 'summer'), { recursive: true });
      for (const name of [photo, 'garden.jpg'])
        fs.writeFileSync(join(library, 'summer', name), `pixels of ${name}`);
      fs.writeFileSync(join(lab.directory, 'compose.yaml'), composeFile(registry.address, library));
      await publish('1.0');
      laptop = await openLaptop(lab, 'admin');
      page = laptop.page;
    }, timeout);
    beforeEach(async () => {
      for (const { box } of lab.nodes) await forwardPort(box, registry.address);
    });
    afterEach(() => expect(laptop.errors).toEqual([]));
    afterAll(async () => {
      await laptop?.close();
      registry?.close();
      await lab?.close();
    });

    step(
      'one click shows its services and why it would not survive, and two show all its logs',
      { timeout },
      async () => {
        await laptop.orion('start', 'compose.yaml', '--no-protect', '--wait');
        expect(
          await onApp(() =>
            see(panel('If its machine fails'), /library is a directory of pi-\d, and is not copied/),
          ),
        ).toBe(1);
        await see(row('photos-web'), /1 of 1 ready on pi-\d · .*photos:1.0/);
        await looksRight('app-unprotected');
        expect(await onApp(() => link('Logs').click())).toBe(2);
        await see(page.getByRole('log'), 'photos-db/0 the database is open');
        await see(page.getByRole('log'), 'photos-web/0 serving 1.0');
        await looksRight('app-logs');
      },
    );

    step(
      'three clicks protect it despite a reload, and a later start of its file keeps that',
      { timeout },
      async () => {
        const clicks = await onApp(async () => {
          await button(page, 'Protect').click();
          await see(dialog(), 'Copied into the volume photos-library-');
          await see(dialog(), 'It will survive its machine');
          await looksRight('app-protect');
          await button(page, 'Protect photos').click();
          await see(page, 'Protecting it');
        });
        expect(clicks).toBe(3);
        await page.reload();
        await see(page, /^\s*Survives its machine$/);
        await untilRuns('1.0 summer');
        const settings = async () => [
          await revisions(),
          (await list<Volume>('volumes')).map(({ metadata, spec }) => [metadata.name, spec]),
        ];
        const before = await settings();
        await laptop.orion('start', 'compose.yaml', '--wait');
        expect(await settings()).toEqual(before);
      },
    );

    step('the palette has the actions of the app', { timeout }, async () => {
      const command = async (line: string): Promise<void> => {
        await page.keyboard.press('Control+k');
        await dialog().getByRole('combobox').fill(line);
        await page.keyboard.press('Enter');
      };
      await visit(page, '/nodes');
      for (const [line, text] of [
        ['restart photos', 'This restarts photos-db'],
        ['stop app/photos', 'This stops photos-db'],
        ['move photos', 'Move photos to'],
      ] as const) {
        await command(line);
        await see(dialog(), text);
        await page.keyboard.press('Escape');
      }
      await command('start photos');
      await see(page.locator('body'), 'Start photos: it is not stopped');
    });

    step(
      'three clicks try a version that ruins its data, and the page shows its output',
      { timeout },
      async () => {
        await publish('1.1', 'rm -r /library/*; echo cannot migrate; exit 1');
        const clicks = await onApp(async () => {
          await button(page, 'Update').click();
          await see(dialog(), '1.0 → 1.1');
          await looksRight('app-update');
          await button(page, 'Update photos').click();
          await see(page.locator('.result'), 'cannot migrate');
        });
        expect([clicks, await shell('cat /version; ls')]).toEqual([3, '1.0 summer']);
        await looksRight('app-rejected');
      },
    );

    step(
      'five clicks update it to a chosen tag, and four bring back the version and its data',
      { timeout },
      async () => {
        await publish('2.0', 'touch /library/migrated');
        const toUpdate = await onApp(async () => {
          await button(page, 'Update').click();
          await button(page, 'Choose another tag').click();
          await dialog().getByLabel('Service').selectOption('photos-web');
          await dialog().getByLabel('Tag').fill('2.0');
          await button(page, 'Look it up').click();
          await button(page, 'Update photos').click();
          await see(page, 'trying them on a copy');
          await see(page, 'The app was updated');
        });
        expect([toUpdate, await shell('cat /version; ls')]).toEqual([5, '2.0 migrated summer']);
        const toUndo = await onApp(async () => {
          await button(page, 'Undo').click();
          await page.getByLabel('The version and its data').click();
          await looksRight('app-undo');
          await button(page, 'Go back').click();
          await see(page, 'The app is back at its earlier version');
        });
        expect([toUndo, await shell('cat /version; ls')]).toEqual([4, '1.0 summer']);
      },
    );

    step('its timeline gets a backup', { timeout }, async () => {
      const backupTargets = [
        { name: 'nas', repository: madeDirectory(join(lab.directory, 'nas')), password: 'restic' },
      ];
      const manifest = {
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name: 'nas' },
        spec: { backupTargets },
      };
      fs.writeFileSync(join(lab.directory, 'nas.json'), JSON.stringify(manifest));
      await laptop.orion('secret', 'set', 'restic', '-f', 'version');
      await laptop.orion('apply', '-f', 'nas.json');
      await visit(page, '/apps/photos/data');
      await button(page, 'Back up now').click();
      await button(row('Backup'), 'Restore all').waitFor();
      await see(panel('Timeline'), 'Replaced by a restore');
      await see(panel('Timeline'), /^Copy$/);
      await looksRight('app-data');
    });

    step(
      'seven clicks bring back one photo from the backup, while the app runs on',
      { timeout },
      async () => {
        await shell(`rm 'summer/${photo}'; echo later > summer/garden.jpg; touch autumn /tmp/running`);
        const clicks = await onApp(async () => {
          await link('Files and backups').click();
          await link('Browse', row('Backup')).click();
          await link(/^photos .*library/).click();
          await link('summer').click();
          await row(photo).waitFor();
          await looksRight('app-files');
          await button(row(photo), 'Restore').click();
          await button(page, 'Restore this file').click();
          await see(page, `summer/${photo}: 1 file restored`);
        });
        expect([clicks, await shell('cat summer/*; ls /tmp')]).toEqual([
          7,
          `pixels of ${photo}later running`,
        ]);
        const [download] = await Promise.all([
          page.waitForEvent('download'),
          button(row('garden.jpg'), 'Download').click(),
        ]);
        expect([download.suggestedFilename(), fs.readFileSync(await download.path(), 'utf8')]).toEqual([
          'garden.jpg',
          'pixels of garden.jpg',
        ]);
      },
    );

    step('four clicks restore all', { timeout }, async () => {
      const clicks = await onApp(async () => {
        await link('Files and backups').click();
        await button(row('Backup'), 'Restore all').click();
        await looksRight('app-restore');
        await button(page, 'Restore photos').click();
        await see(page, /Restore photos.*done/);
      });
      expect(clicks).toBe(4);
      await untilRuns('1.0 summer');
    });

    step('three clicks stop or restart it, and two start it', { timeout }, async () => {
      const press = (...labels: string[]) =>
        onApp(async () => {
          for (const label of labels) await button(page, label).click();
        });
      expect(await press('Stop', 'Stop photos')).toBe(3);
      for (const name of ['photos-db', 'photos-web']) await see(row(name), /^stopped$/);
      expect(await press('Start')).toBe(2);
      await untilRuns('1.0 summer');
      const before = await revisions();
      expect(await press('Restart', 'Restart photos')).toBe(3);
      await see(page, /Restart photos.*accepted/);
      expect(await revisions()).toEqual(before.map((revision) => revision + 1));
      await laptop.orion('rollout', 'status', 'app/photos');
    });

    step('a read-only user gets the page without its commands and files', async () => {
      const { token } = JSON.parse(
        await laptop.orion('token', 'create', '--name', 'bo', '--role', 'readonly', '-o', 'json'),
      );
      const { page: own } = await logIn(
        present(page.context().browser() ?? undefined, 'a page has a browser'),
        { api: new URL(page.url()).origin, token },
      );
      await visit(own, '/apps/photos/data');
      await see(own, /^Backup$/);
      expect(await own.locator('main :is(button, .button)').allInnerTexts()).toEqual(['Refresh']);
      await visit(own, '/volumes/photos-db');
      expect(await own.getByText('Epoch', { exact: true }).isVisible()).toBe(false);
      await own.getByText('Technical details').click();
      await see(own, /^\s*Epoch\s*$/);
      await own.context().close();
    });

    step.skipIf(!canDraw)(
      'the terminal UI protects, updates, undoes, backs up and restores another app',
      { timeout },
      async () => {
        const pages = join(lab.directory, '../pages');
        fs.mkdirSync(pages);
        fs.writeFileSync(join(pages, 'home'), '');
        const web = {
          image: `${registry.address}/photos:1.0`,
          restart: 'always',
          volumes: [`${pages}:/library`],
        };
        fs.writeFileSync(
          join(lab.directory, 'compose.wiki.yaml'),
          JSON.stringify({ name: 'wiki', services: { web } }),
        );
        await laptop.orion('target', 'default', 'nas');
        await laptop.orion('start', 'compose.wiki.yaml', '--no-protect', '--wait');
        const inWiki = (script: string) => laptop.orion('exec', 'wiki-web', '--', 'sh', '-c', script);
        const untilHas = async (state: string) =>
          await expect
            .poll(() => inWiki('echo $(cat /version; ls /library)'), { timeout: 180_000, interval: 2_000 })
            .toBe(`${state}\n`);
        const screen = laptop.tui();
        /** Waits for each text, and presses the keys after it. */
        const converse = async (
          ...turns: readonly (readonly [string | RegExp, ...string[]])[]
        ): Promise<void> => {
          for (const [text, ...keys] of turns) {
            await screen.shows(text, 180_000);
            if (keys.length > 0) screen.keys(...keys);
          }
        };
        await converse(
          [/wiki +ready .* no +none +none/, '/', '^wiki', 'Enter', 'P'],
          ['Leave out', 'y'],
          ['protect wiki: done'],
        );
        await converse([/wiki +ready .* yes +\d+s/, 'u'], ['t Choose another tag', 't', '2', '2.0', 'Enter']);
        await converse(['s Skip the trial', 'y'], ['The app was updated']);
        await untilHas('2.0 home migrated');
        await converse(
          [/wiki +ready/, 'U'],
          ['1 The version and its data', '1'],
          ['What it has written', 'y'],
        );
        await converse(['The app is back at its earlier version']);
        await untilHas('1.0 home');
        await converse([/wiki +ready/, 'b'], ['back up wiki: done']);
        await inWiki('rm /library/home');
        await converse(
          [/wiki +ready .* yes +\d+s +\d+s/, 'B', '/', 'backup', 'Enter'],
          [/backup +nas +current/, 'Enter'],
        );
        await converse(['This replaces wiki', 'y'], ['restore wiki: done']);
        await untilHas('1.0 home');

        const created = await laptop.orion(
          'token',
          'create',
          '--name',
          'cy',
          '--role',
          'readonly',
          '-o',
          'json',
        );
        const reader = laptop.tui(JSON.parse(created).token);
        await reader.shows(/wiki +ready .* yes/);
        reader.type(':stop wiki');
        await reader.shows('stop needs the role developer, and you have readonly');
        await laptop.orion('delete', 'app/wiki', '--yes');
        for (const { metadata } of await list<Volume>('volumes'))
          if (metadata.owner === 'wiki') await laptop.orion('delete', 'volume', metadata.name, '--yes');
      },
    );

    step('a lost machine is one problem, and two clicks fail the app over', { timeout }, async () => {
      // The automatic failover must not come first. The successor waits for the lease, which `maxAgeSeconds` shortens to 90 s.
      const file = join(lab.directory, 'compose.yaml');
      fs.writeFileSync(
        file,
        fs
          .readFileSync(file, 'utf8')
          .replace('x-orion: {', '$& failover: { afterSeconds: 900, maxAgeSeconds: 240 },'),
      );
      await laptop.orion('start', 'compose.yaml', '--wait');
      await laptop.orion('volume', 'copy', 'app/photos');
      const node = (await list<Volume>('volumes'))[0]?.status.node;
      lab.nodes.find(({ box }) => box.name === node)?.box.cut();
      const clicks = await countClicks(page, async () => {
        // The other problem is the missing recovery sheet.
        await see(panel('2 problems'), `The machine ${node} is down, which affects photos.`);
        await button(page, 'Fail over photos').waitFor();
        await see(panel('Can I lose a machine?'), /no copy of .* would be left/);
        await see(panel('2 problems'), 'photos fails over automatically.');
        await see(panel('Apps'), /^fails over$/);
        await looksRight('overview-troubled');
        await button(page, 'Fail over photos').click();
        await dialog().getByRole('button', { name: 'Fail over' }).click();
        await see(page, /Fail over .*done/);
      });
      expect(clicks).toBe(2);
      await untilRuns('1.0 summer');
    });

    step('three clicks delete it, and the files of its volumes can still be browsed', async () => {
      const clicks = await onApp(async () => {
        await button(page, 'Delete').click();
        await button(page, 'Delete photos').click();
        await see(page, 'There is no such app');
      });
      expect([clicks, await list('services')]).toEqual([3, []]);
      for (const name of ['volumes', /^photos .*library/, 'Files and history', 'Browse', 'summer'])
        await link(name).click();
      await see(page, photo);
    });
  },
  { skip: !hasChromium || !canRunApps || !hasRegistry },
);
