// examples/homelab in a secure cluster. Only Gitea and PostgreSQL have images here (images.ts).

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findProgram } from '../agent/containers/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { AppLab, canRunApps } from './app-lab.ts';
import { giteaImage, loadImage, postgresImage } from './images.ts';

const examples = join(projectRoot, 'examples/homelab');
const textOf = (file: string): string => readFileSync(join(examples, file), 'utf8');
const hasPrograms =
  postgresImage.isAvailable && giteaImage.isAvailable && findProgram('restic') !== undefined;

describe.skipIf(!canRunApps || !hasPrograms)('examples/homelab', () => {
  let lab: AppLab;
  /** The options that give access to the cluster once it is secure. */
  let access: readonly string[] = [];

  async function orion(line: string): Promise<string> {
    const [words = '', ...command] = line.split(/ (?=-- )/);
    const args = [...words.split(' '), ...access, ...command.flatMap((rest) => rest.split(' '))];
    const { exitCode, stdout, stderr } = await lab.orionIn(examples, ...args);
    if (exitCode !== 0) throw new Error(`orion ${line}: ${stderr}`);
    return stdout;
  }

  beforeAll(async () => {
    lab = await AppLab.start();
    access = ['--context', /^Context (\S+)/m.exec(await orion('cluster lock'))?.[1] ?? ''];
    await orion('cluster lock --finish --yes');
    const target = join(lab.directory, 'backups.yaml');
    mkdirSync(join(lab.directory, 'orion')); // orion creates it only on a share.
    writeFileSync(target, textOf('backups.yaml').replace('/mnt/nas', lab.directory));
    await orion('secret set restic-key --random');
    await orion(`apply -f ${target}`);
  });
  afterAll(() => lab.close());

  test('gitea serves its first user over HTTPS, and its database passes the restore test', async () => {
    const [gitea = '', postgres = ''] = textOf('gitea/orion.yaml').match(/docker\.io\S+/g) ?? [];
    loadImage(lab.node.engine, giteaImage, gitea);
    loadImage(lab.node.engine, postgresImage, postgres);
    await orion('apply -f gitea/orion.yaml --wait');
    await orion(/^orion (exec .*)/m.exec(textOf('gitea/README.md'))?.[1] ?? '');
    const ca = join(lab.directory, 'ca.pem');
    const options = [
      '-fsS',
      '--noproxy',
      '*',
      '--cacert',
      ca,
      '--resolve',
      `git.home.arpa:443:${lab.node.box.address}`,
    ];
    const user = await lab.cluster.until('the route responds', async () => {
      writeFileSync(ca, await orion('cert authority'));
      const { exitCode, stdout, stderr } = await lab.stranger.run('curl', [
        ...options,
        'https://git.home.arpa/api/v1/users/owner',
      ]);
      if (exitCode !== 0) throw new Error(stderr);
      return stdout;
    });
    expect(JSON.parse(user)).toMatchObject({ html_url: 'https://git.home.arpa/owner' });
    await orion('volume backup gitea-db');
    await orion('volume test gitea-db');
  });

  test.each(['miniflux', 'vaultwarden'])('%s is accepted and placed', async (name) => {
    const plan = await orion(`apply -f ${name}/orion.yaml --dry-run`);
    expect(plan).toContain(`service/${name}: replica 0 on `);
  });
});
