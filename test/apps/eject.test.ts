// An app leaves a secure cluster, and real Compose continues it on the same engine.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { AppLab, canRunApps, image } from './app-lab.ts';

const compose = process.env['ORION_TEST_COMPOSE'];
const password = 'p$w "one" \\ #1';

const file = `# The shop.
services:
  web:
    image: ${image}
    command: [sh, -c, 'echo "$$THEME $$DB_PASSWORD $$URL" > /www/env; exec httpd -f -h /www']
    stop_grace_period: 1s
    restart: always
    ports: ['8150:80']
    depends_on: { step: { condition: service_completed_successfully } }
    environment:
      THEME: \${THEME}
      DB_PASSWORD: \${DB_PASSWORD:?}
      URL: postgres://shop:hunter2@db/shop
    volumes: ['state:/state', './conf:/conf:ro']
    secrets: [key]
  step:
    image: ${image}
    command: ['true']
    environment: [DB_PASSWORD]
volumes: { state: {} }
secrets: { key: { file: ./key } }
`;

const survey = `cat /www/env /state/rows /conf/site /run/secrets/key; stat -c '%n %u:%g %a' /state /state/* /conf/* /run/secrets/key`;

describe.skipIf(!canRunApps || compose === undefined)('orion eject', () => {
  let lab: AppLab;
  let access: readonly string[] = [];
  let shop: string;

  const attempt = (...[command = '', ...args]: readonly string[]): ReturnType<AppLab['orion']> =>
    lab.orionIn(shop, command, ...access, ...args);

  async function orion(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await attempt(...args);
    if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}`);
    return stdout + stderr;
  }

  async function docker(directory: string, ...args: readonly string[]): Promise<string> {
    const host = `DOCKER_HOST=unix://${lab.node.engine.socket}`;
    const words = ['-C', directory, host, compose ?? '', ...args];
    const { exitCode, stdout, stderr } = await lab.node.box.run('env', words);
    if (exitCode !== 0) throw new Error(`compose ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  const page = (): Promise<string> =>
    lab.cluster.until('the shop responds', () =>
      lab.fetch(lab.stranger, `http://${lab.node.box.address}:8150/env`),
    );

  /** Returns the output of the command, and compose.yaml. */
  async function ejectAndCompare(name: string): Promise<readonly [string, string]> {
    const directory = join(lab.directory, name);
    const before = await orion('exec', 'shop-web', '--', 'sh', '-c', survey);
    const output = await orion('eject', 'app/shop', directory);
    const modeOf = (path: string): number => fs.statSync(join(directory, path)).mode & 0o777;
    expect(['.', 'compose.override.yaml'].map(modeOf)).toEqual([0o700, 0o600]);
    await docker(directory, 'up', '-d');
    expect(await page()).toBe(`dark ${password} postgres://shop:hunter2@db/shop\n`);
    expect(await docker(directory, 'exec', '-T', 'web', 'sh', '-c', survey)).toBe(before);
    await docker(directory, 'down');
    return [output, fs.readFileSync(join(directory, 'compose.yaml'), 'utf8')];
  }

  beforeAll(async () => {
    lab = await AppLab.start();
    shop = join(lab.directory, 'shop');
    fs.mkdirSync(join(shop, 'conf'), { recursive: true });
    const env = `THEME=dark\nDB_PASSWORD='${password}'\nUNUSED=other-app\n`;
    for (const [name, text] of Object.entries({
      'compose.yaml': file,
      '.env': env,
      'conf/site': 'a\n',
      key: 'k3y\n',
    }))
      fs.writeFileSync(join(shop, name), text);
    const { stdout, stderr } = await lab.orion('cluster', 'lock');
    access = ['--context', /^Context (\S+)/m.exec(stdout + stderr)?.[1] ?? ''];
    await lab.cluster.until('the cluster is secure', async () => {
      const finish = await lab.orion('cluster', 'lock', '--finish', '--yes', ...access);
      return finish.exitCode === 0;
    });
    await orion('start', 'compose.yaml', '--wait');
    const write =
      'echo 1 > /state/rows; chown 70:71 /state/rows /state; chmod 640 /state/rows; chmod 750 /state';
    await orion('exec', 'shop-web', '--', 'sh', '-c', `${write}; ln -s /etc/passwd /state/link`);
  });
  afterAll(() => lab.close());

  test('an app leaves with its file, secrets and data', async () => {
    // The cluster keeps the file without its passwords, and another start changes nothing.
    const kept = await orion('export', 'app/shop', '--compose');
    expect(kept).toContain('# The shop.');
    expect(kept).toContain('postgres://shop:${secrets.shop-web-url}@db/shop');
    expect(kept).toContain('# THEME="dark"');
    expect(kept).not.toMatch(/hunter2|p\$w|other-app/);
    const setting = await orion('get', 'setting/pasted-compose-shop', '-o', 'json');
    expect(await orion('start', 'compose.yaml', '--wait')).toMatch(/shop-web unchanged/);
    expect(await orion('get', 'setting/pasted-compose-shop', '-o', 'json')).toBe(setting);

    // A directory with files is refused, and the app runs on.
    expect((await attempt('eject', 'app/shop', shop)).stderr).toContain('is not empty');
    expect(fs.readFileSync(join(shop, 'compose.yaml'), 'utf8')).toBe(file);
    expect(await page()).toContain('dark');

    // Compose continues with the user's own file.
    const [output, text] = await ejectAndCompare('own');
    expect(output).not.toContain('is written from the app');
    expect(text).toContain('# The shop.');

    // A changed app is written from its objects.
    await orion('start', 'app/shop', '--wait');
    await page();
    const manifest = (await orion('export', 'app/shop')).replace('graceSeconds: 1', 'graceSeconds: 2');
    fs.writeFileSync(join(shop, 'orion.yaml'), manifest);
    await orion('apply', '-f', 'orion.yaml', '--wait');
    const [notes, written] = await ejectAndCompare('written');
    expect(notes).toContain('shop-web differs from its file');
    expect(written).toContain('stop_grace_period: 2s');

    // The kept file is deleted with the app.
    await orion('delete', 'app', 'shop', '--yes');
    expect(await orion('get', 'settings')).not.toContain('pasted-compose-shop');
  });
});
