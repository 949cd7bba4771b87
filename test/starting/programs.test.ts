// What `orion start` makes of files, folders and images.

import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { imageProgram } from '../../src/project/detect/images.ts';
import { programAt } from '../../src/project/detect/paths.ts';
import { startedService, type Wishes } from '../../src/project/detect/service.ts';
import { folderWith } from '../importing/folder.ts';

const express = '{"name":"@me/shop","scripts":{"start":"node server.js"},"dependencies":{"express":"5"}}';
const listening = 'require("express")().listen(process.env.PORT)';

test.each([
  [
    'a start script and a lock file',
    { 'package.json': express, 'package-lock.json': '{}', 'server.js': listening },
    {
      name: 'shop',
      port: 'PORT',
      fields: { runtime: 'node', entry: 'server.js', build: 'npm ci --omit=dev' },
    },
  ],
  [
    'TypeScript that a build script makes',
    {
      'package.json':
        '{"scripts":{"start":"node dist/main.js","build":"tsc"},"devDependencies":{"typescript":"5"}}',
      'pnpm-lock.yaml': '',
    },
    {
      fields: {
        entry: 'dist/main.js',
        build: 'pnpm install --frozen-lockfile --prod=false && pnpm run build',
      },
    },
  ],
  [
    'a start script with a tool',
    {
      'package.json': '{"scripts":{"start":"next start","build":"next build"},"dependencies":{"next":"16"}}',
    },
    {
      fields: {
        runtime: 'command',
        command: ['npm', 'start'],
        build: 'npm install --include=dev && npm run build',
      },
    },
  ],
  [
    'TypeScript without any script',
    { 'main.ts': 'setInterval(() => {}, 1000)' },
    { port: undefined, fields: { entry: 'main.ts' } },
  ],
  ['a page', { 'index.html': '<h1>' }, { name: 'site', port: 'PORT', fields: { runtime: 'static' } }],
  [
    'a page that vite makes',
    {
      'index.html': '<h1>',
      'package.json': '{"scripts":{"build":"vite build"},"devDependencies":{"vite":"8"}}',
    },
    { fields: { runtime: 'static', path: 'dist', build: 'npm install --include=dev && npm run build' } },
  ],
])('a folder with %s', (_what, files, program) => {
  const directory = folderWith(files, 'site');
  expect(programAt(directory, {}, '/')).toMatchObject({
    ...program,
    fields: { ...program.fields, source: directory },
  });
});

test('a file runs within its project', () => {
  const directory = folderWith({ 'package.json': express, 'src/mail.js': '', 'tool.py': '' });
  const file = programAt('src/mail.js', {}, directory);
  expect(file).toMatchObject({ name: 'mail', fields: { source: directory, entry: 'src/mail.js' } });
  expect(programAt('tool.py', {}, directory)?.fields['command']).toEqual(['python3', '-u', 'tool.py']);
});

test.each([
  [{ 'requirements.txt': '', 'app.py': '' }, "-r requirements.txt' --command '.venv/bin/python app.py'"],
  [{ 'pyproject.toml': '', 'main.py': '' }, "pip install .' --command '.venv/bin/python main.py'"],
  [{ 'index.php': '', 'index.html': '' }, 'a PHP project'],
  [{ 'deno.json': '{ "tasks": { "start": "" } }', 'main.ts': '' }, "--command 'deno task start'"],
  [{ 'main.ts': 'Deno.serve(handle)' }, "--command 'deno run -A main.ts'"],
  [{ 'go.mod': '' }, "--build 'go build -o server .' --command './server'"],
  [{ 'compose.yaml': '' }, '/compose.yaml > orion.yaml'],
  [{ 'orion.yaml': '' }, 'orion apply -f '],
  [{ 'notes.txt': '' }, '--command'],
])('a folder with %j is refused with what to type', (files, remedy) => {
  const directory = folderWith(files);
  expect(() => programAt(directory, {}, '/')).toThrow(remedy);
  expect(programAt(directory, { command: './run --fast' }, '/')?.fields['command']).toEqual([
    './run',
    '--fast',
  ]);
});

test('a folder that holds everything else, too, is not sent', () => {
  expect(() => programAt('/', { command: 'ls' }, '/')).toThrow('move it to a separate directory');
});

test.each([
  ['nginx:alpine', 'nginx'],
  ['ghcr.io/me/web@sha256:' + '0'.repeat(64), 'web'],
  ['localhost:5000/a/b_c:1.2', 'b-c'],
  ['app.js', undefined],
  ['./nginx', undefined],
  ['Web', undefined],
])('%s as an image', (text, name) => {
  expect(imageProgram(text)?.name).toBe(name);
});

const wishes: Wishes = { name: 'web', publish: undefined, replicas: undefined, env: {} };
const portsOf = (program: Parameters<typeof startedService>[0], publish: Wishes['publish']): unknown => {
  const { manifest } = startedService(program, { ...wishes, publish }, undefined);
  return (manifest as { spec: { services: { ports?: unknown }[] } }).spec.services[0]?.ports;
};

test('--port leads to the program, wherever that listens', () => {
  const at = (text: string) => programAt(relative('/', folderWith({ 'app.js': text })), {}, '/')!;
  const to = (outer: number, inner?: number) => ({ outer, inner });
  expect(portsOf(at('listen(process.env.PORT)'), to(3000))).toEqual([{ name: 'http', publish: 3000 }]);
  const fixed = at('const port = 3000; app.listen(port, () => {})');
  expect(portsOf(fixed, to(8080))).toEqual([{ name: 'http', port: 3000, publish: 8080 }]);
  expect(portsOf(fixed, to(3000))).toEqual([{ name: 'http', port: 3000 }]);
  expect(portsOf(imageProgram('nginx')!, to(8080))).toEqual([{ name: 'http', target: 80, publish: 8080 }]);
  expect(portsOf(imageProgram('me/x')!, to(8080, 90))).toEqual([{ name: 'http', target: 90, publish: 8080 }]);
  expect(portsOf(imageProgram('me/x')!, undefined)).toBeUndefined();
});
