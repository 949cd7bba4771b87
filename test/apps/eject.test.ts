// Apps leave a secure cluster, and real Compose continues them: on the engine that once ran them, and on another one.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Assignment } from '../../src/model/objects.ts';
import type { Outcome } from '../cli/terminal.ts';
import { mainFile } from '../e2e/program.ts';
import { AppLab, canRunApps, image, type LabNode } from './app-lab.ts';
import { packBusybox } from './engines.ts';

const compose = process.env['ORION_TEST_COMPOSE'];
const password = 'p$w "one" \\ #1';

const shopFiles = {
  'common.yaml': `services:\n  base: { image: ${image}, stop_grace_period: 2s, restart: always }\n`,
  'shop/compose.yaml': `# The shop.
include: [steps/compose.yaml]
x-orion: { volumes: { state: { exclude: [cache] } } }
services:
  web:
    extends: { file: ../common.yaml, service: base }
    container_name: front
    command: [sh, -c, 'echo "$$THEME $$DB_PASSWORD $$URL $$API_TOKEN" > /www/env; exec httpd -f -h /www']
    depends_on: { step: { condition: service_completed_successfully } }
    env_file: web.env
    environment:
      THEME: \${THEME}
      DB_PASSWORD: \${DB_PASSWORD:?}
      URL: postgres://shop:hunter2@db/shop
    volumes: ['state:/state', './conf:/conf:ro', /uploads]
    secrets: [key]
  debug: { image: ${image}, profiles: [debug], volumes: ['state:/state'] }
volumes: { state: {} }
secrets: { key: { file: ./key } }
`,
  'shop/compose.override.yaml': `services: { web: { ports: ['8150:80'] } }\n`,
  'shop/steps/compose.yaml': `services:
  step: { image: ${image}, command: [test, '\${WORD}', '=', 'inner'], environment: { STEP_TOKEN: only-here } }
`,
  'shop/steps/.env': 'WORD=inner\n',
  'shop/.env': `THEME=dark\nDB_PASSWORD='${password}'\nUNUSED=other-app\n`,
  'shop/web.env': 'API_TOKEN=t0ken\n',
  'shop/conf/site': 'a\n',
  'shop/key': 'k3y$\n',
};

const fill = `cd /state; echo 1 > rows; ln rows twin; ln -s /etc/passwd link; mkdir cache; echo c > cache/entry
  truncate -s 1G sparse; head -c 3000000 /dev/urandom > blob; chown 70:71 rows .; chmod 640 rows; chmod 750 .
  echo photo > /uploads/photo`;

const survey = `cat /www/env /state/rows /state/cache/entry /uploads/photo /conf/site /run/secrets/key; md5sum /state/blob; hostname
  stat -c '%n %u:%g %a %h' /state/* /conf/* /run/secrets/key; stat -c '%u:%g %a' /state; du /state/sparse`;

/** Only the first node has it. */
const ownImage = 'localhost/own:1';

const networkFiles = {
  'store/compose.yaml': `services:
  db:
    image: ${ownImage}
    stop_grace_period: 0s
    labels: { traefik.enable: 'false' }
    networks: [inner]
networks: { inner: { name: data } }
`,
  'worker/compose.yaml': `services:
  main:
    image: ${image}
    command: [sh, -c, 'test -e /state/fixed && exec sleep 999']
    restart: always
    stop_grace_period: 0s
    environment: { QUEUE_PASSWORD: never-shown }
    devices: [/dev/absent]
    volumes: ['state:/state', '/etc/passwd:/host-users:ro,z']
    networks: [data]
    x-orion: { optional: [/dev/absent] }
  monitor:
    image: ${image}
    stop_grace_period: 0s
    x-orion: { everyNode: true }
volumes: { state: {} }
networks: { data: { external: true } }
`,
  'films/compose.yaml': `services:
  player: { image: ${image}, volumes: ['films:/films:ro'] }
volumes:
  films:
    driver_opts: { type: cifs, device: //127.0.0.1/films, o: 'username=me,password=a,,b' }
`,
};

describe.skipIf(!canRunApps || compose === undefined)('orion eject', { shuffle: false }, () => {
  let lab: AppLab;
  let other: LabNode;

  const pathOf = (...names: readonly string[]): string => join(lab.directory, ...names);

  /** Runs a script in which `$orion` acts as if `node` were its machine. */
  function shell(node: LabNode, script: string, ...args: readonly string[]): Promise<Outcome> {
    const words = [
      `orion=${process.execPath} ${mainFile}`,
      'unshare',
      '--mount',
      'sh',
      '-c',
      script,
      'sh',
      ...args,
    ];
    return lab.stranger.run('env', [
      '-C',
      lab.directory,
      `CONTAINER_HOST=unix://${node.engine.socket}`,
      ...words,
    ]);
  }

  async function orionOn(node: LabNode, ...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await shell(node, 'exec $orion "$@"', ...args);
    if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}`);
    return stdout + stderr;
  }

  const orion = (...args: readonly string[]): Promise<string> => orionOn(lab.node, ...args);

  async function docker(node: LabNode, directory: string, ...args: readonly string[]): Promise<string> {
    const words = [
      '-C',
      pathOf(directory),
      `DOCKER_HOST=unix://${node.engine.socket}`,
      compose ?? '',
      ...args,
    ];
    const { exitCode, stdout, stderr } = await node.box.run('env', words);
    if (exitCode !== 0) throw new Error(`compose ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  const page = (node = lab.node): Promise<string> =>
    lab.cluster.until('the shop responds', () =>
      lab.fetch(lab.stranger, `http://${node.box.address}:8150/env`),
    );

  const replicasOf = async (service: string): Promise<readonly Assignment[]> =>
    (JSON.parse(await orion('get', 'assignments', '-o', 'json')) as { items: Assignment[] }).items.filter(
      ({ spec }) => spec.service === service,
    );

  /** Returns the output of the command, and compose.yaml. */
  async function ejectShop(node: LabNode, directory: string): Promise<readonly [string, string]> {
    const before = await orion('exec', 'shop-web', '--', 'sh', '-c', survey);
    const output = await orionOn(node, 'eject', '--verbose', 'app/shop', directory);
    const { stdout: open } = await shell(
      node,
      `grep -rlIE 'k3y|hunter2|t0ken' $1 | xargs stat -c %a | sort -u`,
      directory,
    );
    expect([fs.statSync(pathOf(directory)).mode & 0o777, open]).toEqual([0o700, '600\n']);
    await docker(node, directory, 'up', '-d');
    expect(await page(node)).toBe(`dark ${password} postgres://shop:hunter2@db/shop t0ken\n`);
    expect(await docker(node, directory, 'exec', '-T', 'web', 'sh', '-c', survey)).toBe(before);
    expect(await docker(node, directory, 'config')).toContain('STEP_TOKEN: only-here');
    await docker(node, directory, 'down', '--timeout', '0');
    return [output, fs.readFileSync(pathOf(directory, 'compose.yaml'), 'utf8')];
  }

  beforeAll(async () => {
    lab = await AppLab.start({ nodes: 2 });
    other = present(lab.nodes[1], 'the lab has two nodes');
    for (const [name, text] of Object.entries({ ...shopFiles, ...networkFiles })) {
      fs.mkdirSync(dirname(pathOf(name)), { recursive: true });
      fs.writeFileSync(pathOf(name), text);
    }
    await lab.orion('cluster', 'lock');
    await lab.cluster.until('the cluster is secure', () => orion('cluster', 'lock', '--finish', '--yes'));
    await orion('node', 'cordon', other.box.name);

    // As after an adoption, the engine has the original containers, and volumes with older data.
    await docker(lab.node, 'shop', 'up', '-d');
    await docker(
      lab.node,
      'shop',
      'exec',
      '-T',
      'web',
      'sh',
      '-c',
      'echo old | tee /state/rows /uploads/photo',
    );
    await docker(lab.node, 'shop', 'stop', '--timeout', '0');
    await orion('start', 'shop', '--yes', '--wait');
    await orion('exec', 'shop-web', '--', 'sh', '-ec', fill);
  });
  afterAll(() => lab.close());

  test('the cluster keeps the files without their passwords, and another start changes nothing', async () => {
    const kept = await orion('export', 'app/shop', '--compose');
    for (const text of [
      '# The shop.',
      'shop:${secrets.shop-web-url}@db',
      '8150:80',
      '../common.yaml: |',
      'THEME: dark',
    ])
      expect(kept).toContain(text);
    expect(kept).not.toMatch(/hunter2|p\$w|other-app|only-here|t0ken/);
    const setting = await orion('get', 'setting/pasted-compose-shop', '-o', 'json');
    expect(await orion('start', 'shop', '--yes', '--wait')).toMatch(/shop-web unchanged/);
    expect(await orion('get', 'setting/pasted-compose-shop', '-o', 'json')).toBe(setting);
  });

  test('after a refusal, a full disk or a signal, the app runs and the directory is as before', async () => {
    expect((await shell(lab.node, '$orion eject app/shop shop')).stderr).toContain('is not empty');
    expect(fs.readFileSync(pathOf('shop/compose.yaml'), 'utf8')).toBe(shopFiles['shop/compose.yaml']);

    // The files and images fit, and the volume does not.
    const small =
      'mkdir small; mount -t tmpfs -o size=$1 none small; $orion eject app/shop small; echo $?; ls -A small';
    const imageBytes = fs.statSync(packBusybox(fs.mkdtempSync(pathOf('size-')))).size;
    const full = await shell(lab.node, small, String(imageBytes + 1_000_000));
    expect(full).toMatchObject({
      stdout: '7\n',
      stderr: expect.stringMatching(/starts again[^]*is too full/),
    });
    await lab.cluster.until('the shop runs', () => orion('exec', 'shop-web', '--', 'true'));

    const interrupt = `mkfifo $1.log; $orion eject --verbose app/shop $1 2> $1.log &
      while read line; do case $line in stopping*) kill -s $1 $!;; esac; done < $1.log; wait $!; echo $?; ls -A $1`;
    for (const signal of ['INT', 'HUP']) {
      expect((await shell(lab.node, interrupt, signal)).stdout).toBe('130\n');
      await lab.cluster.until('the shop runs again', async () => {
        const [replica, ...others] = await replicasOf('shop-web');
        return (
          others.length === 0 && replica?.spec.desired === 'running' && replica.status.state === 'running'
        );
      });
    }
    expect(await page()).toContain('dark');
  });

  test('a second ejection is refused, and the status reports a killed one until the app starts', async () => {
    const twice = `mkfifo first.log; $orion eject --verbose app/shop first 2> first.log &
      while read line; do case $line in copying*) kill -s STOP $!; break;; esac; done < first.log
      $orion eject app/shop second 2>&1; kill -s KILL $!; wait; $orion status`;
    expect((await shell(lab.node, twice)).stdout).toMatch(
      /^error: another orion eject of app\/shop runs.*\n[^]*shop is stopped for an ejection/,
    );
    await orion('start', 'app/shop');
    expect((await shell(lab.node, '$orion status')).stdout).not.toContain('ejection');
    await lab.cluster.until('the shop runs', () => orion('exec', 'shop-web', '--', 'true'));
  });

  test('Compose continues with the own files, in place of the original containers', async () => {
    const [output, text] = await ejectShop(lab.node, 'own');
    expect(output).not.toContain('is written from the app');
    expect(text).toContain('# The shop.');
  });

  test('a changed app is written from its objects, and continues on another machine', async () => {
    await orion('start', 'app/shop', '--wait');
    const manifest = (await orion('export', 'app/shop')).replaceAll('graceSeconds: 2', 'graceSeconds: 1');
    fs.writeFileSync(pathOf('orion.yaml'), manifest);
    await orion('apply', '-f', 'orion.yaml', '--wait');
    const [notes, written] = await ejectShop(other, 'written');
    expect(notes).toContain('shop-web differs from its file');
    expect(written).toContain('stop_grace_period: "1s"');

    await orion('delete', 'app', 'shop', '--yes');
    expect(await orion('get', 'settings')).not.toContain('pasted-compose-shop');
  });

  test('a stopped and a crashing app keep their network, on a machine that lacks an image', async () => {
    const files = packBusybox(fs.mkdtempSync(pathOf('own-')));
    lab.node.engine.cli(
      'import',
      '-c',
      'ENV PATH=/bin',
      '-c',
      'CMD ["httpd","-f","-h","/www"]',
      files,
      ownImage,
    );
    await orion('start', 'store', '--yes', '--wait');
    await orion('stop', 'app/store');
    await orion('start', 'worker', '--yes', '--no-wait');
    await lab.cluster.until('the worker crashes', async () =>
      (await replicasOf('worker-main')).some(({ status }) => status.restarts > 0),
    );

    for (const app of ['worker', 'store'])
      expect(await orionOn(other, 'eject', '--verbose', `app/${app}`, `left-${app}`)).not.toContain(
        'is written from the app',
      );
    fs.writeFileSync(pathOf('left-worker/data/worker-state/fixed'), '');
    for (const app of ['worker', 'store']) await docker(other, `left-${app}`, 'up', '-d');
    const script =
      'echo $QUEUE_PASSWORD; wget -qO- db; wget -qO- store-db.orion; wget -qO- worker-monitor.orion';
    expect(await docker(other, 'left-worker', 'exec', '-T', 'main', 'sh', '-c', script)).toBe(
      'never-shown\nhello\nhello\nhello\n',
    );
    expect(await docker(other, 'left-worker', 'config')).toContain('selinux: z');
    expect(await docker(other, 'left-store', 'config')).toContain('traefik.enable');

    // The network exists now, so a project that is ejected later joins it.
    await docker(other, 'left-store', 'down');
    await orionOn(other, 'eject', 'app/store', 'again');
    expect(fs.readFileSync(pathOf('again/notes.txt'), 'utf8')).toContain('docker network create data');
    await docker(other, 'again', 'up', '-d');
    expect(await docker(other, 'left-worker', 'exec', '-T', 'main', 'wget', '-qO-', 'db')).toBe('hello\n');
  });

  test('a share leaves with its password, and sudo uses the login of its user', async () => {
    await orion('start', 'films', '--yes', '--no-wait');
    // Under sudo, root has no login.
    const sudo = `echo "ada:x:0:0::$PWD/ada:/bin/sh" > passwd; mount --bind passwd /etc/passwd; mkdir ada
      cp -r "\${XDG_CONFIG_HOME:-$HOME/.config}" ada/.config; unset XDG_CONFIG_HOME
      HOME=$PWD/root SUDO_USER=ada SUDO_UID=0 SUDO_GID=0 $orion eject app/films left-films`;
    expect(await shell(lab.node, sudo)).toMatchObject({ exitCode: 0 });
    const { volumes } = JSON.parse(await docker(lab.node, 'left-films', 'config', '--format', 'json')) as {
      volumes: Record<string, { driver_opts: object }>;
    };
    expect(Object.values(volumes).map((one) => one.driver_opts)).toEqual([
      { type: 'cifs', device: '//127.0.0.1/films', o: 'username=me,password=a,,b' },
    ]);
  });

  test('a developer reads only the file of an app that is not privileged, and ejects none', async () => {
    const { stdout: token } = await shell(lab.node, '$orion token create --role developer');
    expect(token).not.toBe('');
    const asDeveloper = (command: string): Promise<Outcome> =>
      shell(lab.node, `ORION_TOKEN=$1 $orion ${command}`, token.trim());
    fs.mkdirSync(pathOf('blog'));
    fs.writeFileSync(pathOf('blog/compose.yaml'), `# The blog.\nservices: { web: { image: ${image} } }\n`);
    expect(await asDeveloper('start blog --yes --no-wait')).toMatchObject({ exitCode: 0 });
    expect((await asDeveloper('export app/blog --compose')).stdout).toContain('# The blog.');
    expect((await asDeveloper('export app/worker --compose')).stderr).toContain('admin if it is privileged');
    const { stdout: settings } = await asDeveloper('get settings -o json');
    expect([settings.includes('The blog'), settings.includes('/dev/absent')]).toEqual([true, false]);
    expect((await asDeveloper('eject app/blog left-blog')).stderr).toContain('needs the role admin');

    const env = { FILE: '${settings.pasted-compose-worker}' };
    const spec = { services: [{ name: 'reader', image, env }] };
    fs.writeFileSync(
      pathOf('reader.json'),
      JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'reader' }, spec }),
    );
    expect((await asDeveloper('apply -f reader.json')).stderr).toContain('admin');
  });
});
