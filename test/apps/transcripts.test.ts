// All that `orion start` and `orion node drain` print, with real containers and data.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { mainFile } from '../e2e/program.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';

const composeWith = (theme: string): string => `services:
  web:
    image: ${image}
    ports: ["8080:80"]
    environment: { THEME: ${theme} }
    volumes: ["./site:/www"]
    stop_grace_period: 1s
  db:
    image: ${image}
    command: sleep 9999
    volumes: ["./db:/db"]
    stop_grace_period: 1s
`;

test.skipIf(!canRunApps)('a start with data, an edit and a drain say what has changed', async () => {
  const lab = await AppLab.start({ nodes: 2 });
  onTestFinished(() => lab.close());
  const directory = join(lab.directory, 'photos');
  for (const name of ['site', 'db']) {
    mkdirSync(join(directory, name), { recursive: true });
    writeFileSync(join(directory, name, 'index.html'), 'hello\n');
  }
  const type = async (words: string): Promise<string> => {
    const peers = `ORION_PEERS=http://${lab.stranger.address}:6060`;
    const line = `${process.execPath} ${mainFile} ${words} 2>&1`;
    const { stdout } = await lab.node.box.run('env', ['-C', directory, peers, 'sh', '-c', line]);
    return `$ orion ${words}\n${stdout}`
      .replaceAll(/\d+\.\d+\.\d+\.\d+/g, 'ADDRESS')
      .replaceAll(/ +[\d.]+(?:B|Ki) +/g, '  SIZE  ');
  };

  writeFileSync(join(directory, 'compose.yaml'), composeWith('light'));
  expect(await type('start compose.yaml')).toMatchInlineSnapshot(`
    "$ orion start compose.yaml
    PATH    SIZE  RESULT
    ./site  SIZE  copied into the volume photos-site-puwc09 on the agent's disk
    ./db  SIZE  copied into the volume photos-db-1xykj9k on the agent's disk
    volume/photos-site-puwc09 unchanged
    volume/photos-db-1xykj9k unchanged
    service/photos-web created
    service/photos-db created
    http://ADDRESS:8080
    photos survives the loss of pi-1: it continues on pi-2 by itself.
    photos has no backup: \`orion target add NAME REPOSITORY\` backs up all apps.
    "
  `);
  writeFileSync(join(directory, 'compose.yaml'), composeWith('dark'));
  expect(await type('start compose.yaml')).toMatchInlineSnapshot(`
    "$ orion start compose.yaml
    volume/photos-site-puwc09 unchanged
    volume/photos-db-1xykj9k unchanged
    service/photos-web updated
    service/photos-db unchanged
    http://ADDRESS:8080
    photos survives the loss of pi-1: it continues on pi-2 by itself.
    photos has no backup: \`orion target add NAME REPOSITORY\` backs up all apps.
    "
  `);
  expect(await type('why app/photos')).toContain('photos has no backup');
  expect(await type('node drain pi-1 --wait')).toMatchInlineSnapshot(`
    "$ orion node drain pi-1 --wait
    node/pi-1 is being drained
    the data of photos moved to pi-2
    no replica is left
    "
  `);
});
