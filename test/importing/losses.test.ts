// Which changes of a Compose project take a value or data from its running version.

import { expect, test } from 'vitest';
import { lossesOf, variablesFor } from '../../src/importing/losses.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { planCommit } from '../../src/project/plan.ts';
import { Lab } from '../state/lab.ts';
import { folderWith } from './folder.ts';

type Files = Readonly<Record<string, string>>;

const commit = { id: 'a'.repeat(40), author: 'Ada', message: 'Begin' };
const cluster = { isSecure: false, settings: [], volumes: [], mountSources: [] };

const web = (fields: string, env?: string, name = 'web'): Files => ({
  'compose.yaml': `services:\n  ${name}: { image: web, ${fields} }\nvolumes: { a: {}, b: {} }`,
  ...(env !== undefined && { '.env': env }),
});
const variable = (text: string, env?: string): Files => web(`environment: ["${text}"]`, env);

async function losses(before: Files, after: Files, isTakeover = false): Promise<ReturnType<typeof lossesOf>> {
  const planOf = async (files: Files) => {
    const { plan, unset } = await planCommit({
      root: folderWith(files),
      path: '.',
      app: 'shop',
      commit,
      cluster,
    });
    return { manifests: parseManifests(plan.manifests, 'json'), unset, values: plan.values };
  };
  const lab = new Lab();
  const [first, next] = [await planOf(before), await planOf(after)];
  for (const { name, data } of first.values) lab.run({ kind: 'setting.put', name, data });
  lab.run({ kind: 'manifest.apply', manifests: first.manifests, prune: false });
  const service = lab.service('shop-web');
  const running = [isTakeover ? { ...service, metadata: { ...service.metadata, labels: {} } } : service];
  const settings = new Map(
    next.values.map(({ name, data }, at) => [name, { old: first.values[at]?.data ?? data, value: data }]),
  );
  return lossesOf({ ...next, running, changedSecrets: [], settings });
}

const envFile = (text: string, fields = ''): Files => ({
  ...web(`env_file: app.env, ${fields}`),
  'app.env': text,
});
const built = (argument: string): Files => ({
  ...web(`build: { args: [${argument}] }`),
  Dockerfile: 'FROM web',
});
const config = (definition: string): Files => ({
  'compose.yaml': `services:\n  web: { image: web, configs: [c] }\nconfigs: { c: { ${definition} } }`,
});
const withX = (files: Files): Files => ({ ...files, '.env': `X=hunter2\n${files['.env'] ?? ''}` });

test.each<[string, Files, string]>([
  ['an env_file', envFile('A=${X}'), 'A would be empty'],
  ['an earlier line of an env_file', envFile('B=$X\nA="a-$B"'), 'A would get another value'],
  ['a name in an env_file', envFile('X'), 'X would be removed'],
  ['.env', variable('A=$B', 'B=$X'), 'A would be empty'],
  ['.env, for a name without a value', variable('A', 'A=$X'), 'A would be empty'],
  ['a build argument', built('A=$X'), 'the build argument A would be empty'],
  ['a build argument without a value', built('X'), 'the build argument X would be empty'],
  ['a label', web('labels: [users=$X]'), 'the label users would change'],
  ['a health check', web('healthcheck: { test: "ping -a $X" }'), 'its health check would change'],
  ['the content of a config', config('content: "a: $X"'), 'the file /c would change'],
  ['the variable of a config', { ...config('environment: A'), '.env': 'A=a$X' }, 'the file /c would change'],
])('a variable that is no longer set in %s needs consent', async (_what, files, text) => {
  expect(await losses(withX(files), files)).toContainEqual({
    text: `shop-web: ${text}, because X is not set`,
    variables: ['X=VALUE'],
  });
  expect(await losses(files, files)).toEqual([]);
});

test.each<[string, Files, Files]>([
  ['an overridden line of an env_file', withX(envFile('A=$X')), envFile('A=$X', 'environment: [A=]')],
  ['an edit of a config', config('content: "one $X"'), config('content: "two $X"')],
])('%s needs no consent', async (_what, before, after) => {
  expect(await losses(before, after)).toEqual([]);
});

test.each([
  ['"${X}:8080:80"', '127.0.0.1'],
  ['"${X}:80"', '8080'],
  ['{ target: 80, published: 8080, host_ip: $X }', '127.0.0.1'],
])('a variable that is no longer set in the port %s needs consent', async (port, value) => {
  const fields = `ports: [${port}]`;
  expect(await losses(web(fields, `X=${value}`), web(fields))).toEqual([
    {
      text: 'shop-web: the published address of port 80 would change, because X is not set',
      variables: ['X=VALUE'],
    },
  ]);
  expect(await losses(web(`ports: [${port}, "81:81"]`), web(fields))).toEqual([]);
});

test('a variable of a config that is not set is an error', async () => {
  await expect(losses(withX(config('environment: X')), config('environment: X'))).rejects.toThrow(
    'X is not set',
  );
});

const optional = 'env_file: [{ path: app.env, required: false }]';
const library = 'volumes: ["${DIR:-./library}:/data"]';

test.each<[string, Files, Files, string, string[]]>([
  ['a removed .env', variable('A=$X', 'X=hunter2'), variable('A=$X'), 'A would be empty', ['X=VALUE']],
  [
    'a renamed variable',
    variable('A=$X', 'X=hunter2'),
    variable('A=$Y', 'X=hunter2'),
    'Y is not set',
    ['Y=VALUE'],
  ],
  ['a renamed key', variable('A=$A', 'A=hunter2'), variable('B=$B'), 'A would be removed', ['B=VALUE']],
  ['a name without a value', variable('A', 'A=hunter2'), variable('A'), 'A would be removed', ['A=VALUE']],
  [
    'a part of a value',
    variable('A=x-$X-y', 'X=hunter2'),
    variable('A=x-$X-y'),
    'another value',
    ['X=VALUE'],
  ],
  [
    'a default password',
    variable('PASSWORD=${X:-no1}', 'X=hunter2'),
    variable('PASSWORD=${X:-no1}'),
    'PASSWORD',
    ['X=VALUE'],
  ],
  ['a command', web('command: run $X', 'X=hunter2'), web('command: run $X'), 'command', ['X=VALUE']],
  ['an optional file', { ...web(optional), 'app.env': 'A=hunter2' }, web(optional), 'app.env is missing', []],
  [
    'a renamed service',
    variable('A=$X', 'X=hunter2'),
    web('environment: [A=$X]', undefined, 'site'),
    'empty',
    ['X=VALUE'],
  ],
  [
    'a default directory',
    web(library, 'DIR=/srv/albums'),
    web(library),
    'instead of /srv/albums',
    ['DIR=/srv/albums'],
  ],
  [
    'a renamed volume',
    web('volumes: [a:/data]'),
    web('volumes: [b:/data]'),
    'instead of the volume shop-a',
    [],
  ],
  [
    'a renamed volume at another path',
    web('volumes: [a:/data]'),
    web('volumes: [b:/db]'),
    'shop-a would no longer',
    [],
  ],
  [
    'a variable in an env_file',
    { ...web('env_file: app.env', 'X=hunter2'), 'app.env': 'A=$X' },
    { ...web('env_file: app.env'), 'app.env': 'A=$X' },
    'A would be empty',
    ['X=VALUE'],
  ],
  [
    'a default password in a URL',
    variable('A=db://app:${X:-app}@db', 'X=hunter2'),
    variable('A=db://app:${X:-app}@db'),
    'another value',
    ['X=VALUE'],
  ],
  [
    'a directory that becomes one of the system',
    web('volumes: ["${DIR}/etc:/config"]', 'DIR=/srv/app'),
    web('volumes: ["${DIR}/etc:/config"]'),
    '/config would be /etc instead of /srv/app/etc',
    ['DIR=/srv/app'],
  ],
  [
    'a mounted file that the commit lacks',
    { ...web('volumes: ["./app.conf:/app.conf:ro"]'), 'app.conf': 'password=hunter2' },
    web('volumes: ["./app.conf:/app.conf:ro"]'),
    "instead of the project's files",
    [],
  ],
])('%s needs consent', async (_what, before, after, text, variables) => {
  const found = await losses(before, after);
  expect(found).toEqual([{ text: expect.stringContaining(text), variables }]);
  expect(variablesFor([...found, ...found])).toEqual(variables);
  expect(found[0]?.text).not.toContain('hunter2');
});

test.each<[string, Files, Files]>([
  ['an emptied variable', variable('A=$X', 'X=one'), variable('A=$X', 'X=')],
  ['a removed key', variable('A=one'), web('')],
  ['another default', variable('A=${X:-one}'), variable('A=${X:-two}')],
  ['an edit next to an empty variable', variable('A=one $X'), variable('A=two $X')],
  [
    'a new password next to a default',
    variable('A=db://${USER:-app}:$X@db', 'X=one'),
    variable('A=db://${USER:-app}:$X@db', 'X=two'),
  ],
  ['a removed mount', web('volumes: [a:/data]'), web('')],
])('%s is deliberate, except in a takeover', async (_what, before, after) => {
  expect(await losses(before, after)).toEqual([]);
  expect(await losses(before, after, true)).toHaveLength(1);
});

test('a takeover with the same values and data needs no consent', async () => {
  const files = web(
    'environment: [A=$X, "B=${Y:-one}"], volumes: [a:/data, /etc/localtime:/etc/localtime:ro]',
  );
  expect(await losses(files, files, true)).toEqual([]);
});
