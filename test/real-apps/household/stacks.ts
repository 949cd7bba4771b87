// The stacks of the house, which all run on one Docker host at first. Each directory here is one of them.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { second } from '../../machines/fleet.ts';
import { run, share } from '../../machines/machine.ts';
import type { RealApp } from '../app.ts';
import { gitea } from '../gitea/app.ts';
import { sourceDirectory } from '../images/image.ts';
import { registryAddress } from '../images/registry.ts';
import { redis } from '../redis/app.ts';
import { transmission } from '../transmission/app.ts';

/** The files of the stacks name its address. */
export const host = second;
export const printerAddress = '10.77.0.53';
export const createProxyNetwork = 'docker network create --subnet 172.30.0.0/24 proxy';

/** These get data after each event, and check it. */
export const apps: readonly RealApp[] = [gitea, redis, transmission];

export const traefik = { name: 'traefik' };
/** They start once Transmission has made its directories. */
export const others = ['names', 'player', 'files', 'hub', 'printer'].map((name) => ({ name }));
export const stacks = [traefik, ...apps, ...others];

const projects = join(share, 'projects');
export const certificateFile = join(projects, 'traefik/certs/cert.pem');

/** Makes the directories that `ComposeProject.create` copies. */
export async function supplyStacks(): Promise<void> {
  for (const { name } of [traefik, ...others]) {
    fs.cpSync(join(sourceDirectory, 'household', name), join(projects, name), { recursive: true });
    fs.writeFileSync(join(projects, name, '.env'), `REGISTRY=${registryAddress}\n`);
  }
  const directory = dirname(certificateFile);
  fs.mkdirSync(directory, { recursive: true });
  const subject = '-subj /CN=home.test -addext subjectAltName=DNS:*.home.test';
  const request = `req -x509 -newkey rsa:2048 -nodes ${subject} -out cert.pem -keyout key.pem`;
  await run('openssl', request.split(' '), directory);
}
