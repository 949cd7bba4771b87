// A user at a hub manages its member with the CLI, the terminal UI and the dashboard. Both clusters run a service `till`, so an action
// that reached the wrong one would show.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { Assignment, Service } from '../../src/model/objects.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { Clone } from '../deploy/clone.ts';
import { mainFile } from '../e2e/program.ts';
import { canDraw, Pane } from '../e2e/tmux.ts';
import { until } from '../e2e/until.ts';
import { type Site, startSite } from '../federation/rig.ts';
import { journey } from '../journey.ts';
import { button, hasChromium, launchBrowser, openTab, screenDefects, see } from './browser.ts';

const server = `import { createServer } from 'node:http';
createServer((_, response) => response.end(process.env.SITE)).listen(Number(process.env.PORT), '127.0.0.1');
console.log('<b>at</b> ' + process.env.SITE);`;

const manifest = `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  services:
    - { name: till, runtime: node, source: ., entry: till.mjs, ports: [{ name: http }], env: { SITE: '\${secrets.site}' } }
  jobs:
    - { name: count, command: [echo, counted], path: / }
`;

const envOf = ({ cluster, token }: Site): Record<string, string> => ({
  ORION_PEERS: cluster.peerUrls().join(','),
  ORION_TOKEN: token,
  XDG_STATE_HOME: cluster.directory,
});

const run = (site: Site, line: string, input = ''): Promise<Outcome> =>
  orion(line.split(' '), envOf(site), {}, { input });

async function output(site: Site, line: string, input?: string): Promise<string> {
  const { exitCode, stdout, stderr } = await run(site, line, input);
  expect(exitCode, `orion ${line}: ${stderr}`).toBe(0);
  return stdout.trim();
}

const till = async ({ cluster }: Site): Promise<Service> =>
  (await cluster.get<Service>('/api/services/till')).body;

journey(
  'a hub with a member',
  (step) => {
    let hub: Site;
    let member: Site;
    let home: string;
    let project: string;
    let browser: Browser;

    beforeAll(async () => {
      [hub, member, browser] = await Promise.all([startSite({}), startSite({}), launchBrowser()]);
      home = (await hub.cluster.clusterView(await hub.cluster.leader())).name;
      project = join(hub.cluster.directory, 'project');
      mkdirSync(project);
      writeFileSync(join(project, 'till.mjs'), server);
      writeFileSync(join(project, 'orion.yaml'), manifest);
    });

    afterAll(() => Promise.all([browser.close(), hub.cluster.stop(), member.cluster.stop()]));

    async function link(name: string, options = ''): Promise<void> {
      const line = await output(hub, `federation invite ${name}`);
      expect(await output(member, line.replace('orion ', '') + options)).toContain(`as ${name}`);
      await until('the hub sees it', async () =>
        (await output(hub, `get cluster ${name}`)).includes('connected'),
      );
    }

    function openPane(line: string): Pane {
      const pane = new Pane({ command: `exec node ${mainFile} ${line}`, env: envOf(hub), width: 100 });
      onTestFinished(() => pane.stop());
      return pane;
    }

    async function openPage(cluster: string): Promise<Page> {
      const { page, errors } = await openTab(browser);
      onTestFinished(async () => {
        await page.close();
        expect(errors).toEqual([]);
      });
      await page.goto(await output(hub, `ui --print --cluster ${cluster}`));
      return page;
    }

    /** Fails unless `act` restarts the service of the member, and only that. */
    async function expectMemberRestart(act: () => Promise<void>): Promise<void> {
      const [atHub, atMember] = await Promise.all([till(hub), till(member)]);
      await act();
      await until('it restarts', async () => (await till(member)).status.revision > atMember.status.revision);
      expect((await till(hub)).status.revision).toBe(atHub.status.revision);
    }

    step('by default, even an admin of the hub can only read', async () => {
      await link('shed');
      expect((await run(hub, 'setting set a b --cluster shed')).exitCode).toBe(6);
      const page = await openPage('shed');
      await see(page, 'No apps yet');
      expect(await page.getByRole('link', { name: 'Deploy' }).count()).toBe(0);
      await output(member, 'federation leave');
      await until('the hub drops it', async () => (await output(hub, 'get clusters -o name')) === '');
    });

    step('one apply deploys a directory to both clusters, each with its own secret', async () => {
      await link('cabin', ' --allow developer');
      await output(hub, 'secret set site -f -', 'town');
      await output(hub, 'secret set site -f - --cluster cabin', 'woods');
      await output(hub, `apply -f ${project} --cluster ${home},cabin`);
      for (const kind of ['services', 'apps', 'peers'])
        expect((await output(hub, `get ${kind} --all-clusters`)).match(/^\S+/gm)).toEqual([
          'CLUSTER',
          home,
          'cabin',
        ]);
    });

    step('git push deploys to the member, whose volumes can be managed but not exported', async () => {
      const clone = await Clone.create(hub.cluster.directory, envOf(hub));
      await clone.commit({
        'orion.toml': `apiVersion = "orion/v1"\nkind = "Config"\nmetadata.name = "stock"\nspec.volumes = [{ name = "stock" }]`,
      });
      await clone.git('push', 'orion:///stock?cluster=cabin', 'main');
      expect(await output(hub, 'get volumes -o name')).toBe('');
      expect(await output(hub, 'get volumes -o name --cluster cabin')).toBe('volume/stock');
      expect((await run(hub, 'volume export stock --cluster cabin')).exitCode).toBe(6);
      await output(hub, 'delete volume stock --yes --cluster cabin');
    });

    step('commands with streams and tunnels reach the member', async () => {
      expect(await output(hub, 'exec till --cluster cabin -- printenv SITE')).toBe('woods');
      expect(await output(hub, 'run count -f --cluster cabin')).toContain('counted');
      await output(hub, `cp till/0:till.mjs ${project}/copy --cluster cabin`);
      expect(readFileSync(join(project, 'copy'), 'utf8')).toBe(server);
      const [address] = (await openPane('forward till 0:http --cluster cabin').shows('leads to')).split(' ');
      expect(await until('it listens', async () => (await fetch(`http://${address}`)).text())).toBe('woods');
    });

    step('Enter in the overview of the terminal UI switches to the member and back', async () => {
      await output(hub, 'federation invite yacht');
      const pane = openPane('tui');
      await pane.shows(`cluster ${home}`);
      pane.type(':clusters');
      await pane.shows(/cabin +connected +developer +1\/1 +1\/1/);
      pane.keys('Down', 'Enter');
      await pane.shows(/member cabin .*● live/);
      await expectMemberRestart(async () => {
        pane.type(':restart till');
        await pane.shows('cabin: Restart');
        pane.keys('y');
      });
      await output(hub, 'rollout status till --wait --cluster cabin');
      await until(
        'the old replica is gone',
        async () =>
          (await member.cluster.list<Assignment>('assignments')).filter(({ spec }) => spec.service === 'till')
            .length === 1,
      );
      pane.type(':clusters');
      await pane.shows(/hub +1\/1/);
      pane.keys('Enter');
      await pane.shows(`cluster ${home}`);
    });

    step('the dashboard switches to the member, and its links and actions stay there', async () => {
      const page = await openPage(home);
      await page.getByRole('link', { name: 'All clusters' }).click();
      await see(page.getByRole('row', { name: 'cabin' }), '1/1');
      expect(await screenDefects(page)).toEqual([]);
      await page.getByRole('link', { name: 'Apps' }).click();
      await page.getByRole('link', { name: 'Services' }).click();
      await page.getByLabel('Current cluster').selectOption('cabin');
      await page.waitForURL(/services\?cluster=cabin/);
      const service = page.getByRole('link', { name: 'till', exact: true });
      expect(await service.getAttribute('href')).toMatch(/\?cluster=cabin$/);
      await service.click();
      await page.getByRole('link', { name: 'Logs' }).click();
      await see(page, '<b>at</b> woods');
      for (const name of ['Diagnose', 'Terminal']) await page.getByRole('link', { name }).click();
      await page.getByLabel('Command', { exact: true }).fill('printenv SITE');
      await button(page, 'Connect').click();
      await see(page.locator('.exec-frame'), 'woods');
      await expectMemberRestart(async () => {
        await button(page, 'Restart').click();
        await see(page.getByRole('dialog'), 'cluster cabin');
        expect(await screenDefects(page)).toEqual([]);
        await page.keyboard.press('y');
      });
    });

    step('a member that is away is missing from lists, and the way back to the hub stays open', async () => {
      await (await member.cluster.leader()).kill();
      const { exitCode, stdout, stderr } = await run(hub, 'get services --all-clusters');
      expect([exitCode, stdout.match(/^\S+/gm)]).toEqual([1, ['CLUSTER', home]]);
      expect(stderr.match(/\w+(?= is missing)/g)).toEqual(['cabin']); // yacht is only invited
      const page = await openPage('cabin');
      await see(page, 'NOT CONNECTED');
      await page.getByLabel('Current cluster').selectOption('');
      await see(page.getByRole('region', { name: 'Apps' }), 'shop');
      await output(hub, 'federation remove cabin');
      expect(await output(hub, 'get clusters -o name')).toBe('cluster/yacht');
    });
  },
  { skip: !hasChromium || !canDraw },
);
