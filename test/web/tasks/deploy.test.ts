// A developer deploys and edits apps without YAML. Each count of clicks starts at the overview, and ends in the open app.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import type { Job, Route, Service, Setting } from '../../../src/model/objects.ts';
import { AppLab, canRunApps, image } from '../../apps/app-lab.ts';
import { loadImage, postgresImage } from '../../apps/images.ts';
import { until } from '../../e2e/until.ts';
import { journey } from '../../journey.ts';
import { button, hasChromium, screenDefects, see, visit } from '../browser.ts';
import { commit, gitToken, type Laptop, openLaptop, serveGit } from './home-lab.ts';
import { countClicks } from './rig.ts';

/** Serves its version and two variables on port 8080. */
const greeter = (version: string): string =>
  JSON.stringify([
    'sh',
    '-c',
    `trap exit TERM; echo ${version} $GREETING $API_TOKEN > /www/index.html; httpd -f -p 8080 -h /www & wait`,
  ]);

const composeFile = (version: string, publish: number): string => `services:
  web:
    image: localhost/greeter:${version}
    ports: ["${publish}:8080"]
    volumes: [./data:/data]
    environment:
      GREETING: \${WORD:?}
      API_TOKEN: \${PASSWORD}
`;

let lab: AppLab;
let laptop: Laptop;
let page: Page;

const field = (label: string): Locator => page.locator('form').getByLabel(label, { exact: true });
const link = (name: string): Locator => page.getByRole('link', { name, exact: true }).first();
const get = async <T>(object: string): Promise<T> =>
  JSON.parse(await laptop.orion('get', object, '-o', 'json')) as T;

async function fill(fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [label, text] of Object.entries(fields)) await field(label).fill(text);
}

const variables = (all: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(all).flatMap(([name, value], at) => [
      [`Variable ${at + 1}`, name],
      [`Value ${at + 1}`, value],
    ]),
  );

async function openForm(source?: string): Promise<void> {
  await link('Deploy').click();
  if (source !== undefined) await field(source).click();
}

/** Through the page of its app, which has the same name. */
async function openService(name: string): Promise<void> {
  await link(name).click();
  await page.locator(`a[href="/services/${name}"]`).first().click();
}

async function openPasted(): Promise<void> {
  await link('pasted').click();
  await link('Compose file').click();
}

async function plan(
  fields: Readonly<Record<string, string>>,
  outcome: string | RegExp = 'Planned changes',
): Promise<void> {
  await fill(fields);
  await button(page, 'Plan').click();
  await see(page.getByRole('main'), outcome);
}

async function deploy(name: string): Promise<void> {
  await button(page, `Deploy ${name}`).click();
  await see(page, `${name} is ready`);
}

/** Follows the link of the rollout. The proxy and the certificate may come a moment after the replica. */
async function open(name: string, text: string): Promise<string> {
  const url = (await link(`Open ${name}`).getAttribute('href')) ?? '';
  await untilServes(url, text);
  const [tab] = await Promise.all([page.context().waitForEvent('page'), link(`Open ${name}`).click()]);
  await see(tab, text);
  await tab.close();
  return url;
}

async function untilServes(url: string, text: string): Promise<void> {
  await until(`${url} serves ${text}`, async () => {
    // In a used tab, the error page of the last attempt could interrupt the next one.
    const tab = await page.context().newPage();
    try {
      await tab.route('**', (route) => route.continue()); // disables the cache
      await tab.goto(url);
      expect(await tab.locator('body').innerText()).toBe(text);
      return true;
    } finally {
      await tab.close();
    }
  });
}

async function save(): Promise<void> {
  await button(page, 'Save').click();
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
}

journey(
  'deploying',
  (step) => {
    beforeAll(async () => {
      lab = await AppLab.start();
      const { engine } = lab.node;
      const container = engine.cli('create', image).trim();
      for (const version of ['v1', 'v2'])
        engine.cli('commit', '-c', `CMD ${greeter(version)}`, container, `localhost/greeter:${version}`);
      await serveGit(lab);
      laptop = await openLaptop(lab);
      ({ page } = laptop);
    });
    afterAll(async () => {
      await laptop?.close();
      await lab?.close();
    });
    // No test inherits a form or a message.
    beforeEach(async () => {
      await page.evaluate('sessionStorage.clear()');
      await page.goto(new URL(page.url()).origin);
      await see(page, /^Live$/);
    });
    afterEach(() => expect(laptop.errors).toEqual([]));

    step('an image gets a host name, a variable, a secret and a volume in 4 clicks', async () => {
      const clicks = await countClicks(page, async () => {
        await openForm();
        await plan({
          Image: 'localhost/greeter:v1',
          'App port': '8080',
          'Host name': 'greeter.home.arpa',
          Volumes: '/data',
          ...variables({ GREETING: 'hello', API_TOKEN: 'hunter2' }),
        });
        expect(await screenDefects(page, 'deploy-plan')).toEqual([]);
        await deploy('greeter');
        expect(await open('greeter', 'v1 hello hunter2')).toMatch(/^https:\/\/greeter\.home\.arpa/);
      });
      expect(clicks).toBe(4);
      expect(await screenDefects(page, 'deploy-ready')).toEqual([]);
      const stored = JSON.stringify(await get('service/greeter'));
      expect(stored).toContain('greeter-data');
      expect(stored).not.toContain('hunter2');
    });

    step('a plan before the first stats is the same as a later one', async () => {
      const planned = async (): Promise<unknown> => {
        await openForm();
        const [request] = await Promise.all([
          page.waitForRequest(/\/api\/deploy\?/),
          plan({ Image: 'localhost/greeter:v1', Name: 'early', 'App port': '8080', Volumes: '/data' }),
        ]);
        await button(page, 'Start over').click();
        return request.postDataJSON();
      };
      const later = await planned();
      const watch = /\/api\/watch\?stats=true/;
      await page.route(watch, (route) =>
        route.continue({ url: route.request().url().replace('stats=true', 'stats=false') }),
      );
      try {
        await page.goto(new URL(page.url()).origin);
        expect(await planned()).toEqual(later);
      } finally {
        await page.unroute(watch);
      }
    });

    step('a taken name is refused, and an abandoned plan leaves no secret', async () => {
      await openForm();
      await plan(
        { Image: 'localhost/greeter:v2', ...variables({ PASSWORD: 'hunter2' }) },
        'There is already an app "greeter"',
      );
      await plan({ Name: 'abandoned' }, 'secret/abandoned-env-password');
      await button(page, 'Start over').click();
      expect(await laptop.orion('get', 'secrets')).not.toContain('env-password');
    });

    step('a wrong port shows its cause, and the second attempt keeps nothing of the first', async () => {
      await openForm();
      await plan({
        Image: 'localhost/greeter:v1',
        Name: 'typo',
        'App port': '8081',
        ...variables({ GREETING: 'oops' }),
      });
      await button(page, 'Deploy typo').click();
      await see(
        page.getByRole('region', { name: 'Diagnosis' }),
        /port 8081 (refused|closed) the connection/i,
      );
      expect(await page.getByText(/typo is ready|Open typo/).count()).toBe(0);
      expect(await screenDefects(page, 'deploy-failing')).toEqual([]);
      await button(page, 'Change and deploy again').click();
      await button(page, 'Remove variable 1').click();
      await plan({ 'App port': '8080' });
      await deploy('typo');
      await open('typo', 'v1');
    });

    step('image tag, replicas and variables change in 3 clicks', async () => {
      const app = page.getByRole('listitem').filter({ has: link('typo') });
      const url = (await app.locator('a.url').getAttribute('href')) ?? '';
      const clicks = await countClicks(page, async () => {
        await link('typo').click();
        await button(page, 'Edit').click();
        await fill({
          'Image and tag': 'localhost/greeter:v2',
          Replicas: '2',
          ...variables({ GREETING: 'hi', API_TOKEN: 'hunter3' }),
        });
        expect(await screenDefects(page, 'deploy-edit')).toEqual([]);
        await save();
      });
      expect(clicks).toBe(3);
      await untilServes(url, 'v2 hi hunter3');
      const { spec } = await get<Service>('service/typo');
      expect([spec.replicas, spec.env, spec.health]).toEqual([
        2,
        { GREETING: 'hi' },
        { ready: { tcp: 'http' } },
      ]);
    });

    step('an edit does not overwrite a concurrent one', async () => {
      await openService('typo');
      await button(page, 'Edit').click();
      await fill({ Replicas: '3' });
      await laptop.orion('scale', 'typo', '0');
      await button(page, 'Save').click();
      await see(page, 'has changed meanwhile');
      await button(page, 'Cancel').click();
      expect((await get<Service>('service/typo')).spec.replicas).toBe(0);
    });

    step('a Compose file and its .env are pasted and run in 5 clicks', async () => {
      const clicks = await countClicks(page, async () => {
        await openForm('Compose');
        await field('Variable 1').focus();
        await page.evaluate(
          `navigator.clipboard.writeText('# words\\r\\nWORD="good day"\\r\\nPASSWORD=hunter4')`,
        );
        await page.keyboard.press('Control+V');
        await field('Variable 3').waitFor();
        await plan({ 'Compose file': composeFile('v1', 8001), Name: 'pasted' });
        expect(await screenDefects(page, 'deploy-compose')).toEqual([]);
        await deploy('pasted');
        await open('pasted', 'v1 good day hunter4');
      });
      expect(clicks).toBe(5);
    });

    step('a pasted file is refused while Compose has its data on a node', async () => {
      lab.node.engine.cli('volume', 'create', 'diary_db');
      const project = { services: { web: { image, volumes: ['db:/db'] } }, volumes: { db: {} } };
      await openForm('Compose');
      await plan({ 'Compose file': JSON.stringify(project), Name: 'diary' }, '(volume diary_db)');
    });

    step('the pasted file is edited in 4 clicks, and keeps its secret and its volume', async () => {
      const stable = async (): Promise<unknown[]> => [
        await get('secret/pasted-env-password'),
        (await get<Service>('service/pasted-web')).spec.volumes,
      ];
      const before = await stable();
      const clicks = await countClicks(page, async () => {
        await openPasted();
        expect(await field('Compose file').inputValue()).toBe(composeFile('v1', 8001));
        expect(await field('Value 2').inputValue()).toBe('${secrets.pasted-env-password}');
        await plan({ 'Compose file': `${composeFile('v2', 8001)}      DB_PASSWORD: hunter7\n` });
        expect(await screenDefects(page, 'deploy-compose-edit')).toEqual([]);
        await deploy('pasted');
      });
      expect(clicks).toBe(4);
      await open('pasted', 'v2 good day hunter4');
      expect(await stable()).toEqual(before);
      expect(JSON.stringify(await get('setting/pasted-compose-pasted'))).not.toContain('hunter');
    });

    step(
      'after an undo, the file shows what runs, and its next edit keeps the earlier password',
      async () => {
        await openPasted();
        const text = await field('Compose file').inputValue();
        await plan({ 'Compose file': text.replace(':v2', ':v1'), 'Value 2': 'undone' });
        await deploy('pasted');
        const url = await open('pasted', 'v1 good day undone');
        await laptop.orion('rollout', 'undo', 'app/pasted', '--keep-data');
        await link('Summary').click();
        await link('Compose file').click();
        await until(
          'the tab has the earlier file',
          async () => (await field('Compose file').inputValue()) === text,
        );
        await plan({ 'Value 1': 'good night' });
        expect(await page.locator('.plan-object ins').allInnerTexts()).toEqual([
          '+ spec.env.GREETING: "good night"',
        ]);
        await deploy('pasted');
        await untilServes(url, 'v2 good night hunter4');
      },
    );

    step('a route and a job are added in forms, and survive an edit of the file', async () => {
      await link('pasted').click();
      await button(page, 'Add a route').click();
      await fill({ 'Host name': 'pasted.home.arpa', 'Allowed addresses': 'nonsense' });
      await button(page, 'Save').click();
      await field('Allowed addresses').and(page.locator('[aria-invalid]')).waitFor();
      await see(page, /^Allowed addresses: /);
      expect(await screenDefects(page, 'route-form')).toEqual([]);
      await fill({ 'Allowed addresses': '' });
      await save();
      await button(page, 'Add a job').click();
      await fill({ Name: 'tidy', Command: 'echo $API_TOKEN && ls -d /data', Schedule: '0 3 1 1 *' });
      expect(await screenDefects(page, 'job-form')).toEqual([]);
      await save();
      expect(await screenDefects(page, 'app-routes')).toEqual([]);
      await link('pasted.home.arpa/').click();
      await button(page, 'Edit').click();
      await fill({ 'Allowed addresses': '0.0.0.0/0' });
      await save();
      await visit(page, '/apps/pasted/compose');
      await plan({ 'Value 2': 'hunter8' });
      await deploy('pasted');
      await untilServes('https://pasted.home.arpa/', 'v2 good night hunter8');
      expect((await get<Route>('route/pasted-home-arpa')).spec.allow).toEqual(['0.0.0.0/0']);
      expect(await laptop.orion('run', 'tidy', '-f')).toMatch(/hunter8[^]*\/data/);
    });

    step('a draft survives a reload, and the storage of the browser does not show it', async () => {
      await openForm('Compose');
      await fill({
        'Compose file': 'services: { a: { command: --requirepass hunter9 } }',
        ...variables({ A: 'hunter9' }),
      });
      const storage = (): Promise<string> => page.evaluate('JSON.stringify([sessionStorage, localStorage])');
      const asks = "!dispatchEvent(new Event('beforeunload', { cancelable: true }))";
      await until('the draft is stored', async () => (await page.evaluate(asks)) === false);
      const stored = await storage();
      expect(stored).toContain('orion.drafts');
      expect(stored).not.toMatch(/hunter|services/);
      await page.reload();
      expect(await field('Compose file').inputValue()).toContain('hunter9');
      expect(await field('Value 1').inputValue()).toBe('hunter9');
    });

    step('an untouched setting keeps its line ends', async () => {
      writeFileSync(join(lab.directory, 'app.ini'), 'a=1\r\nb=2\r\n');
      await laptop.orion('setting', 'set', 'ini', '-f', 'app.ini');
      await visit(page, '/settings/ini');
      await button(page, 'Set').click();
      await save();
      expect((await get<Setting>('setting/ini')).spec.data).toBe('a=1\r\nb=2\r\n');
    });

    step(
      'its edit asks before it reverts another change or replaces data, and it goes with the app',
      async () => {
        await openPasted();
        const text = await field('Compose file').inputValue();
        await fill({ 'Compose file': `${text}# An edit in progress\n` });
        await laptop.orion('env', 'set', 'pasted-web', 'GREETING=ahoy');
        await plan({}, /changed elsewhere.*GREETING/);
        expect(await button(page, 'Deploy pasted').isDisabled()).toBe(true);
        await plan({ 'Value 1': 'ahoy' });
        expect(await button(page, 'Deploy pasted').isDisabled()).toBe(false);
        await plan({ 'Compose file': text.replace('./data', './other') }, /would be the volume pasted-other/);
        expect(await button(page, 'Deploy pasted').isDisabled()).toBe(true);
        expect(await screenDefects(page, 'deploy-compose-losses')).toEqual([]);
        await page.getByLabel('Deploy anyway').check();
        await deploy('pasted');
        await link('Deploy').click();
        await laptop.orion('delete', 'app/pasted', '--yes');
        expect(await laptop.orion('get', 'settings')).not.toContain('pasted');
      },
    );

    step.skipIf(!postgresImage.isAvailable)('a template runs in 4 clicks', async () => {
      loadImage(lab.node.engine, postgresImage, 'docker.io/library/postgres:17');
      const clicks = await countClicks(page, async () => {
        await openForm('Template');
        await plan({});
        await deploy('postgres');
      });
      expect(clicks).toBe(4);
      await see(page, 'orion exec postgres -- psql -U app');
    });

    step(
      'a private repository over HTTP is built in 6 clicks, and its next commit keeps what the form has set',
      async () => {
        const push = (version: string): string =>
          commit(lab, 'site', { Dockerfile: `FROM ${image}\nCMD ${greeter(version)}\n` });
        const clicks = await countClicks(page, async () => {
          await openForm('Git repository');
          await fill({ 'Repository URL': push('v3'), 'Token or SSH key': gitToken });
          await page.getByLabel('Send the token unencrypted').check();
          await plan({
            'App port': '8080',
            'Host name': 'site.home.arpa',
            ...variables({ GREETING: 'hey', API_TOKEN: 'hunter5' }),
          });
          expect(await screenDefects(page, 'deploy-git')).toEqual([]);
          expect(await laptop.orion('get', 'secrets')).not.toContain('site');
          await deploy('site');
          await open('site', 'v3 hey hunter5');
        });
        expect(clicks).toBe(6);
        await laptop.orion('git', 'sync', 'site');
        expect((await get<Service>('service/site')).status.revision).toBe(1);
        push('v4');
        await laptop.orion('git', 'sync', 'site');
        await untilServes('https://site.home.arpa/', 'v4 hey hunter5');
      },
    );

    step('a committed Compose file gets its variables, also for later commits', async () => {
      const push = (version: string): string =>
        commit(lab, 'stack', { 'compose.yaml': composeFile(version, 8002) });
      await openForm('Git repository');
      await plan({ 'Repository URL': push('v1') }, 'Cannot read the repository');
      await plan({ 'Token or SSH key': gitToken }, 'it would go unencrypted');
      await page.getByLabel('Send the token unencrypted').check();
      await plan({}, /compose.yaml:7.*WORD is required/i);
      await plan(variables({ WORD: 'moin', PASSWORD: 'hunter6' }));
      await deploy('stack');
      const url = await open('stack', 'v1 moin hunter6');
      push('v2');
      expect(await laptop.orion('git', 'sync', 'stack', '-o', 'json')).not.toContain('hunter6');
      await untilServes(url, 'v2 moin hunter6');
    });

    step('a job is edited in 4 clicks, or as YAML', async () => {
      const spec = { jobs: [{ name: 'report', image, command: ['env'], schedule: '0 3 1 1 *' }] };
      writeFileSync(
        join(lab.directory, 'job.json'),
        JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'office' }, spec }),
      );
      await laptop.orion('apply', '-f', 'job.json');
      const before = await get<Job>('job/report');
      const clicks = await countClicks(page, async () => {
        await link('Jobs').click();
        await link('report').click();
        await button(page, 'Edit').click();
        await fill({ Schedule: '0 4 1 1 *', ...variables({ FORMAT: 'pdf' }) });
        await save();
      });
      expect(clicks).toBe(4);
      expect((await get<Job>('job/report')).spec).toEqual({
        ...before.spec,
        schedule: ['0 4 1 1 *'],
        env: { FORMAT: 'pdf' },
      });
      await see(page, '0 4 1 1 *');
      await button(page, 'Edit').click();
      await link('Edit all fields as YAML').click();
      await plan({}, 'The cluster already matches this manifest');
    });
  },
  { skip: !canRunApps || !hasChromium },
);
