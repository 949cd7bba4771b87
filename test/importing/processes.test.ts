// Ecosystem files of PM2 and Procfiles as manifests.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { importFile } from '../../src/cli/project/import/importing.ts';
import { folderWith, servicesIn } from './folder.ts';

async function imported(
  files: Readonly<Record<string, string>>,
  environment?: string,
): Promise<{ readonly text: string; readonly directory: string }> {
  const directory = folderWith(files);
  const [file = ''] = Object.keys(files);
  const text = await importFile(join(directory, file), { environment, profiles: [], env: {} });
  return { text, directory };
}

const ecosystem = `
const os = require('node:os');
module.exports = { apps: [
  { name: 'Front End', script: './front.js', instances: 2, exec_mode: 'cluster', max_memory_restart: '300M',
    env: { PORT: 3100, MODE: 'development' }, env_production: { MODE: 'production' } },
  { name: 'worker', script: 'worker.py', args: '--fast "a b"', cron_restart: '0 3 * * *', autorestart: false },
] };
`;

test('apps of PM2 become services', async () => {
  const files = { 'ecosystem.config.js': ecosystem, 'front.js': 'listen(process.env.PORT)' };
  const { text } = await imported(files, 'production');
  const services = servicesIn(text);
  expect(services['front-end']).toMatchObject({
    runtime: 'node',
    entry: 'front.js',
    replicas: 2,
    env: { MODE: 'production' },
    publish: { http: { port: 3100 } },
    resources: { limits: { memory: 300 * 1024 ** 2 } },
    stop: { signal: 'SIGINT' },
  });
  expect(services['worker']).toMatchObject({
    command: ['python3', 'worker.py', '--fast', 'a b'],
    restart: 'never',
    ports: [],
  });
  expect(text).toContain('# Left out: cron_restart 0 3 * * *. Type orion restart worker in a cron job.');
});

test.each([
  ['ecosystem.config.json', '{"apps":[{"name":"web","script":"a.js"}]}'],
  ['apps.yaml', 'apps:\n  - name: web\n    script: a.js\n'],
  ['ecosystem.config.mjs', 'export default { apps: [{ name: "web", script: "a.js" }] };'],
])('%s is read, too', async (file, content) => {
  const { text } = await imported({ [file]: content, 'a.js': '' });
  expect(servicesIn(text)['web']).toMatchObject({ runtime: 'node', entry: 'a.js' });
});

test('an ecosystem file can neither write files nor see variables, nor go on for ever', async () => {
  const spying = `
const fs = require('node:fs');
let wrote = 'no';
try { fs.writeFileSync(__dirname + '/mark', ''); wrote = 'yes'; } catch {}
module.exports = { apps: [{ name: 'x', script: 'a.js', env: { wrote, seen: String(process.env.HOME) } }] };
`;
  const { text, directory } = await imported({ 'ecosystem.config.js': spying, 'a.js': '' });
  expect(servicesIn(text)['x']?.env).toEqual({ wrote: 'no', seen: 'undefined' });
  expect(existsSync(join(directory, 'mark'))).toBe(false);
  await expect(imported({ 'ecosystem.config.js': 'module.exports = nothing;' })).rejects.toThrow(
    'ReferenceError: nothing is not defined',
  );
});

test('lines of a Procfile become services, and the release runs before a start', async () => {
  const { text } = await imported({
    Procfile: 'web: node server.js --port $PORT\nworker: node worker.js\nrelease: node migrate.js\n',
    'worker.js': '',
    '.env': 'PORT=5000\nA="b c"\n',
  });
  expect(servicesIn(text)).toMatchObject({
    web: {
      command: ['sh', '-c', 'exec node server.js --port $PORT'],
      publish: { http: { port: 5000 } },
      hooks: { beforeStart: [{ command: ['node', 'migrate.js'] }] },
      env: { A: 'b c' },
    },
    worker: { runtime: 'node', entry: 'worker.js' },
  });
});
