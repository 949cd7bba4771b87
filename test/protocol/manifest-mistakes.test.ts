// Likely mistakes: what is warned of, and what is not.

import { expect, test } from 'vitest';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { mistakesIn, mistakeText } from '../../src/model/manifest/mistakes.ts';
import { like } from '../wording.ts';

const warningsOf = (fields: object): readonly string[] => {
  const service = { name: 'web', path: '/srv', runtime: 'command', ...fields };
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'shop' },
    spec: { services: [service] },
  };
  return parseManifests(JSON.stringify(manifest), 'json')
    .flatMap(mistakesIn)
    .map((mistake) => mistakeText(mistake).replace('service "web", ', ''));
};

const asWritten = '… as it is written …';
const asArgument = '… as an argument …';

test.each([
  [
    'node srv.js --port $PORT',
    `command[3]: $PORT ${asWritten} read PORT … command: [sh, -c, "node srv.js --port $PORT"]`,
  ],
  ['npm ci && npm start', `command[2]: && ${asArgument} command: [sh, -c, "npm ci && npm start"]`],
  ['a | b', `command[1]: | ${asArgument} command: [sh, -c, "a | b"]`],
  ['a > b', `command[1]: > ${asArgument} command: [sh, -c, "a > b"]`],
  ['a 2>&1', `command[1]: 2>&1 ${asArgument} command: [sh, -c, "a 2>&1"]`],
  ['a; b', `command[0]: a; ${asArgument} command: [sh, -c, "a; b"]`],
  ['a &', `command[1]: & ${asArgument} command: [sh, -c, "a &"]`],
  ['a $(hostname)', `command[1]: $(hostname) ${asWritten} command: [sh, -c, "a $(hostname)"]`],
  ['a ${B:-c}', `command[1]: \${B:-c} ${asWritten} command: [sh, -c, "a \${B:-c}"]`],
  ['cat logs/*.log', `command[1]: logs/*.log ${asWritten} command: [sh, -c, "cat logs/*.log"]`],
  ['a ~/b', 'command[1]: ~/b … not resolved … command: [sh, -c, "a ~/b"]'],
  ['A=1 node a.js', 'command[0]: A=1 … A: "1" under env'],
  ['cd a', 'command[0]: cd … shells … command: [sh, -c, "cd a"]'],
  ['sh -c npm start', 'command[2]: … npm alone … ["sh", "-c", "npm start"]'],
])('the command %j is warned of, with the remedy', (command, warning) => {
  expect(warningsOf({ command })).toEqual([like(warning)]);
});

test.each([
  'node server.js --port 8080',
  `sh -c 'npm ci && exec npm start -- --port $PORT > log'`,
  `/bin/bash -lc "a | b; c"`,
  `node -e 'a && b; $c'`,
  `awk '{ print $NF }' a`,
  `psql -c 'select 1;'`,
  `echo "It\u2019s 5\u00a0o'clock"`,
  'java -Xmx64m -jar a.jar --cron "0 * * * *" https://a.example/?b=c&d',
])('the command %j is not', (command) => {
  expect(warningsOf({ command })).toEqual([]);
});

test('settings stand in env and files alone, and are spelled in one way', () => {
  const where = '${settings.db-password} is only substituted in env and files';
  const remedy = 'pass it as a variable, env: { DB_PASSWORD: "${settings.db-password}" }';
  const args = ['a', '${settings.db-password}'];
  expect(warningsOf({ command: 'a', args })).toEqual([`args[1]: ${where}: ${remedy}`]);
  expect(warningsOf({ command: 'a && b', args })).toHaveLength(2);
  expect(warningsOf({ command: ['sh', '-c', 'a ${settings.db-password}'] })).toEqual([
    `command[2]: ${where}: ${remedy}`,
  ]);
  const typos = [
    '${setting.db}',
    '${Settings.db}',
    '$settings.db',
    '${ settings.db }',
    '{{settings.db}}',
    '${setings.db}',
    '${settings:db}',
  ];
  for (const typo of typos) {
    const warning = like(`env.A: ${typo} … \${settings.db}?`);
    expect(warningsOf({ command: 'a', env: { A: `x ${typo} y` } })).toEqual([warning]);
  }
  const env = {
    A: '${settings.db}',
    B: '$${settings.db}',
    C: '${user.name}',
    D: 'settings.db',
    E: '$${setting.db}',
  };
  expect(warningsOf({ command: 'a', env })).toEqual([]);
});

test('a variable in a variable is warned of where there is one of that name', () => {
  const env = { HOST: 'db', URL: 'http://$HOST:${PORT}', PATTERN: '${time} $1 $x' };
  expect(warningsOf({ command: 'a', env, ports: [8080] })).toEqual([
    like('env.URL: $HOST … only ${settings.NAME} …'),
  ]);
});

test('sizes that lack their unit are warned of', () => {
  expect(warningsOf({ command: 'a', resources: { cpu: 500, memory: 512 } })).toEqual([
    like('resources.memory: … 512 bytes … 512Mi …'),
    like('resources.cpu: … 500 cores … 500m …'),
  ]);
  expect(warningsOf({ command: 'a', resources: { cpu: 8, memory: '1Mi' } })).toEqual([]);
});

test('an entry with arguments is warned of', () => {
  const fields = { runtime: 'node', entry: 'server.js --port 80' };
  expect(warningsOf(fields)).toEqual([
    like('entry: … "server.js --port 80" … entry: server.js … args … --port 80'),
  ]);
  expect(warningsOf({ runtime: 'node', entry: 'My App/server.js' })).toEqual([]);
});
