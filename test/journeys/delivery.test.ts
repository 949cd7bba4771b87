// A developer pushes a Dockerfile with git, and looks at the running app with the CLI and in the dashboard.

import { expect } from 'vitest';
import { image } from '../agent/containers/engine.ts';
import type { Outcome } from '../cli/terminal.ts';
import { Clone } from '../deploy/clone.ts';
import { timeoutWithin, until } from '../e2e/until.ts';
import { hasChromium, launchBrowser, openTab, see } from '../web/browser.ts';
import { journeyOnSite } from './on-site.ts';
import { manifestOf } from './site.ts';

const url = 'https://blog.home.arpa/';

const manifest = manifestOf('blog', {
  services: [
    {
      name: 'web',
      source: '.',
      dockerfile: 'Dockerfile',
      replicas: 2,
      ports: [{ name: 'http', target: 80 }],
      health: { ready: { http: '/' } },
      rollout: { healthySeconds: 0 },
    },
  ],
  routes: [{ host: new URL(url).host, service: 'web', tls: 'auto' }],
});

/** The build computes the page, so the result is in no file of the repository. */
const dockerfile = `FROM ${image}
COPY page.sh /work/
RUN sh page.sh > index.html && cat index.html
STOPSIGNAL SIGKILL
CMD ["sh", "-c", "echo serving $(cat index.html); exec busybox httpd -f -h /work"]
`;

journeyOnSite('delivery', { hasPodman: true, skip: !hasChromium }, (step, site) => {
  let clone: Clone;
  let deployed: string;

  const git = (...args: readonly string[]): Promise<Outcome> =>
    site.attempt(['git', '-C', clone.directory, ...args], clone.env);

  /** Commits and pushes. Resolves with the output of git. */
  async function deploy(files: Readonly<Record<string, string>>): Promise<string> {
    deployed = await clone.commit(files);
    const { exitCode, stderr } = await git('push', 'orion', 'main');
    if (exitCode !== 0) throw new Error(stderr);
    return stderr;
  }

  step('git push builds a Dockerfile, and every node serves the route', async () => {
    const token = await site.orion('token', 'create', '--name', 'ada', '--role', 'developer');
    clone = await Clone.create(site.laptop.directory, { ORION_TOKEN: token.trim() });
    await clone.git('remote', 'add', 'orion', 'orion:///blog');
    const files = { 'orion.json': manifest, Dockerfile: dockerfile, 'page.sh': 'echo page-$((6 * 7))' };
    const output = await deploy(files);

    expect(output).toContain('page-42');
    expect(output).toContain(url);
    // One node has built the image, and the other got it from the cluster.
    expect(new Set(await site.untilReplicas('web', 2)).size).toBe(2);
    expect(await site.get('images')).toMatchObject({ items: [{ spec: { variants: [{}] } }] });
    await site.trustRoutes();
    await site.untilServed(url, 'page-42\n');
  });

  step('the next push replaces the page', async () => {
    await deploy({ 'page.sh': 'echo page-$((7 * 7))' });
    await site.untilReplicas('web', 2);
    for (const node of site.nodes) expect(await site.page(url, node)).toBe('page-49\n');
  });

  step('logs has the output of both replicas, and exec runs in a container', async () => {
    await until('both replicas have logged', async () => {
      expect((await site.orion('logs', 'web')).match(/serving page-49$/gm)).toHaveLength(2);
      return true;
    });
    const script = 'cat /work/index.html; echo $ORION_COMMIT';
    expect(await site.orion('exec', 'web', '--', 'sh', '-c', script)).toBe(`page-49\n${deployed}\n`);
    await expect(site.orion('exec', 'web', '--', 'sh', '-c', 'exit 7')).rejects.toThrow('exited with 7');
  });

  step('the dashboard shows the app and its logs, and its link opens the page', async (context) => {
    const link = await site.orion('ui', '--print');
    const hosts = `--host-resolver-rules=MAP *.home.arpa ${site.nodes[0]?.address}`;
    const browser = await launchBrowser(site.laptop, [hosts]);
    context.onTestFinished(() => browser.close());
    const { page, errors } = await openTab(browser);
    page.context().setDefaultTimeout(timeoutWithin(30_000));
    await page.goto(link.trim());

    const apps = page.getByRole('region', { name: 'Apps' });
    await see(apps, 'blog');
    const opened = page.context().waitForEvent('page');
    await Promise.all([opened, apps.locator(`a[href="${url}"]`).click()]);
    await see(await opened, 'page-49');

    await page.goto(new URL('/apps/blog/logs', link).href);
    await see(page, 'serving page-49');
    expect(errors).toEqual([]);
  });

  step('a push whose build fails is rejected, and the app keeps its page', async () => {
    await clone.commit({ 'page.sh': 'echo error-$((8 * 8)) >&2; exit 1' });
    expect(await git('push', 'orion', 'main')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('error-64'),
    });
    expect((await git('ls-remote', 'orion')).stdout).toContain(deployed);
    for (const node of site.nodes) expect(await site.page(url, node)).toBe('page-49\n');
  });
});
