// How Compose files are found and read, and what their errors say. test/compose compares the values with Compose's own.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { orion } from '../cli/terminal.ts';
import { ComposeApp, storedApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const web = 'services:\n  web:\n    image: app:1\n';

test('variables follow the rules of Compose', () => {
  expect(
    storedApp('projects/values', { env: { FROM_SHELL: 'shell' } }).service('variables').env,
  ).toMatchObject({
    DEFAULTS: 'a  c d set',
    OTHERS: ' b   e',
    NESTED: '<set>-set',
    DOLLARS: '$SET ${SET} $set $ $1 a$',
    PRECEDENCE: 'shell',
  });
});

test('files merge, and !reset and !override apply', () => {
  const app = storedApp('projects/merging', { name: undefined });
  expect(app.names).toEqual(['merged-db', 'merged-web', 'merged-worker', 'merged-tools']);
  expect(app.service('web')).toMatchObject({
    command: ['/start'],
    args: ['serve'],
    env: { A: 'override', C: '3', D: '4', E: '5', FROM_BASE: '1' },
    ports: [{ name: 'tcp-9090' }],
  });
  expect(app.service('worker').ports).toEqual([]);
  expect(app.service('db')).toMatchObject({
    image: 'registry.example.org/db:7-slim',
    env: { FLAVOUR: 'slim', ADDED: '1' },
  });
  expect(app.text).toContain('debug, which runs only with --profile debug');
});

test('COMPOSE_FILE in .env takes the place of the override file', () => {
  expect(storedApp('projects/listed').service('site').env).toEqual({ MODE: 'production' });
});

test.each([
  ['UTF-16', (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['a byte-order mark and CRLF', (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`)],
])('every file may have %s', (_, encode) => {
  const directory = folderWith({});
  const files = {
    'compose.yaml': `${web}    env_file: web.env\n`,
    '.env': 'A=1\nB=2\n',
    'web.env': 'C=$A$B\nD="x"\n',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), encode(text));
  expect(new ComposeApp(directory).service('web').env).toEqual({ C: '12', D: 'x' });
});

const doubling = `A=x\n${'A=$A$A\n'.repeat(40)}`;

test.each<[string, Record<string, string>, RegExp]>([
  [`${web}    user: "\${A"\n`, {}, /compose\.yaml:4: services\.web\.user: .*\$\$/],
  [`${web}    ports: ["80:http"]\n`, {}, /compose\.yaml:4: .*"80:http" is not a port/],
  [`${web}    ports: ["70000:80"]\n`, {}, /compose\.yaml:4: .*65535/],
  [`${web}    ports: "80:80"\n`, {}, /compose\.yaml:4: services\.web\.ports: expected a list/],
  [`${web}    volumes: ["\${DATA}:/data"]\n`, {}, /compose\.yaml:4: .*variables are set/],
  [`${web}    volumes: ["data:/data"]\n`, {}, /compose\.yaml:4: .*"data" is not defined/],
  [`${web}    environment:\n      - A: b\n`, {}, /compose\.yaml:5: .*KEY=value/],
  [`${web}    command: echo "open\n`, {}, /compose\.yaml:4: .*unmatched "/],
  [`${web}    stop_grace_period: 10\n`, {}, /compose\.yaml:4: .*unit/],
  [`${web}    depends_on: [db]\n`, {}, /compose\.yaml:4: .*no service "db"/],
  [`${web}    depends_on: [db]\n  db: { image: db, profiles: [data] }\n`, {}, /:4: .*--profile data/],
  [`${web}    depends_on: [db]\n  db: { image: db, links: [web] }\n`, {}, /:5: .*web, db, web/],
  [`${web}    extends: web\n`, {}, /compose\.yaml:4: .*extend each other/],
  [
    `${web}    extends: { file: base.yaml, service: a }\n`,
    { 'base.yaml': 'services:\n  a:\n    init: maybe\n' },
    /base\.yaml:3: .*true or false/,
  ],
  [`${web}    env_file: web.env\n`, {}, /compose\.yaml:4: .*no file .*web\.env/],
  [`include: [a.yaml]\n${web}`, { 'a.yaml': 'include: [compose.yaml]\n' }, /a\.yaml:1: .*include each other/],
  [`include: [oci://example.org/a]\n${web}`, {}, /compose\.yaml:1: .*only local files/],
  [web, { 'compose.override.yaml': 'services:\n\tweb: {}\n' }, /compose\.override\.yaml:2: Tabs/],
  [`\`\`\`yaml\n${web}\`\`\`\n`, {}, /compose\.yaml:1: /],
  [web, { '.env': '\nA="hunter2\n' }, /\.env:2: the quote " of A is never closed\n$/],
  [web, { '.env': '\u200bA=1\n' }, /\.env:1: write NAME=value/],
  [web, { '.env': doubling }, /\.env:\d+: .*too long/],
  ['services:\n  web:\n', {}, /compose\.yaml:2: .*neither "image" nor "build"/],
  ['', {}, /no services/],
])('the error names its place and cause: %j', async (text, files, cause) => {
  const { exitCode, stdout, stderr } = await orion([
    'import',
    join(folderWith({ 'compose.yaml': text, ...files }), 'compose.yaml'),
  ]);
  expect(stderr).toMatch(cause);
  expect([exitCode === 0, stdout]).toEqual([false, '']);
});

test('orion import takes a directory or several files, and ends with a summary on standard error', async () => {
  const directory = folderWith({
    'compose.yaml': `${web}    environment: [MODE]\n`,
    'more.yaml': 'services:\n  web:\n    userns_mode: keep-id\n',
    'other.env': 'MODE=other\n',
  });
  const plain = await orion(['import', directory]);
  expect(plain.stdout).toContain('name: shop-web');
  expect(plain.stderr).toMatch(/^The comments say/);
  const at = (name: string): string => join(directory, name);
  const merged = await orion([
    'import',
    '-f',
    at('compose.yaml'),
    '-f',
    at('more.yaml'),
    '--env-file',
    at('other.env'),
    '--name',
    'x',
  ]);
  expect(merged.stdout).toContain('MODE: other');
  expect(merged.stderr).toContain('EDIT: x-web: Left out: userns_mode: keep-id');
});
