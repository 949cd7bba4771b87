// What `orion start` and `orion init` run of a project with a web framework.

import { expect, test } from 'vitest';
import { programAt } from '../../src/project/detect/paths.ts';
import { copyOfCase, folderWith } from '../importing/folder.ts';

type Files = Readonly<Record<string, string>>;

function fieldsOf(packages: string, files: Files, scripts: Files = {}): unknown {
  const devDependencies = Object.fromEntries([...packages.split(' '), 'vite'].map((name) => [name, '^5']));
  const description = JSON.stringify({ scripts: { build: 'make', ...scripts }, devDependencies });
  return programAt(folderWith({ 'package.json': description, ...files }), {}, '/')?.fields;
}

const build = 'npm install --include=dev && npm run build';

test('SvelteKit with its adapter for Node runs the server that it builds', () => {
  expect(programAt(copyOfCase('51-start-server-framework'), {}, '/')).toMatchObject({
    fields: { build, runtime: 'node', entry: 'build/index.js' },
    port: 'PORT',
  });
});

test.each<[string, Files, object, Files?]>([
  [
    '@sveltejs/kit',
    { 'svelte.config.js': "import a from '@sveltejs/adapter-node'; a({ out: './www' })" },
    { entry: 'www/index.js' },
  ],
  ['@sveltejs/kit @sveltejs/adapter-static', {}, { runtime: 'static', path: 'build' }],
  ['nuxt', {}, { entry: '.output/server/index.mjs' }],
  ['nuxt', {}, { runtime: 'static', path: '.output/public' }, { build: 'nuxt generate' }],
  ['next', {}, { command: ['node_modules/.bin/next', 'start'] }],
  ['next', { 'next.config.mjs': "export default { output: 'export' }" }, { runtime: 'static', path: 'out' }],
  ['next', { 'server.js': '' }, { entry: 'server.js' }, { start: 'node server.js' }],
  [
    'astro @astrojs/node',
    {},
    { entry: 'dist/server/entry.mjs', env: { HOST: '127.0.0.1' } },
    { start: 'astro dev' },
  ],
  ['astro', {}, { runtime: 'static', path: 'dist' }, { start: 'astro dev' }],
  [
    '@react-router/dev @react-router/serve',
    {},
    { command: ['node_modules/.bin/react-router-serve', 'build/server/index.js'] },
  ],
  [
    '@react-router/dev',
    { 'react-router.config.ts': '{ ssr: false }' },
    { runtime: 'static', path: 'build/client' },
  ],
  [
    '@remix-run/dev @remix-run/serve',
    {},
    { command: ['node_modules/.bin/remix-serve', 'build/server/index.js'] },
  ],
  [
    '@nestjs/core',
    {},
    { command: ['npm', 'run', 'start:prod'] },
    { start: 'nest start', 'start:prod': 'node dist/main' },
  ],
  ['@nestjs/core', {}, { entry: 'dist/main.js' }],
  ['@solidjs/start vinxi', {}, { entry: '.output/server/index.mjs' }],
  [
    'vue',
    { 'index.html': '', 'vite.config.ts': "{ build: { outDir: 'www' } }" },
    { runtime: 'static', path: 'www' },
    { start: 'vite' },
  ],
])('%s with %j runs %j', (packages, files, fields, scripts) => {
  expect(fieldsOf(packages, files, scripts)).toMatchObject({ build, ...fields });
});

test.each<[string, Files, string]>([
  ['@sveltejs/kit @sveltejs/adapter-auto', {}, 'npm install -D @sveltejs/adapter-node'],
  ['astro', { 'astro.config.mjs': '{ adapter: vercel() }' }, 'npx astro add node'],
  ['astro', { 'astro.config.mjs': "'@astrojs/node'; node({ mode: 'middleware' })" }, 'standalone'],
  ['nuxt', { 'nuxt.config.ts': "{ nitro: { preset: 'vercel' } }" }, 'node-server'],
  ['@react-router/dev', {}, 'npm install @react-router/serve'],
  ['@builder.io/qwik-city', {}, '--command'],
  ['laravel-vite-plugin', {}, '--command'],
])('%s with %j is refused with what to type', (packages, files, hint) => {
  expect(() => fieldsOf(packages, files)).toThrow(hint);
});

const assets = { 'vite.config.js': "export default { input: ['app.js'] }" };

test.each<[string, Files, Files?]>([
  ['composer.json and artisan', { ...assets, 'composer.json': '', artisan: '' }],
  ['pyproject.toml', { ...assets, 'pyproject.toml': '' }],
  ['Gemfile and bin/rails', { Gemfile: '', 'bin/rails': '', 'index.js': '' }],
  ['go.mod and main.go', { 'go.mod': '', 'main.go': '', 'index.html': '' }],
  ['manage.py', { 'manage.py': '' }, { start: 'webpack --watch' }],
  ['deno.json and main.ts', { 'deno.json': '', 'main.ts': 'Deno.serve()' }],
])('a package.json next to %s is for assets', (found, files, scripts) => {
  expect(() => fieldsOf('sass', files, scripts)).toThrow(`it has ${found}, a `);
});

test.each<[Files, object]>([
  [{ 'pyproject.toml': '', 'index.html': '' }, { runtime: 'static' }],
  [{ 'requirements.txt': '', 'main.py': '', 'server.js': 'app.listen(80)' }, { entry: 'server.js' }],
])('tools in another language do not hide %j', (files, fields) => {
  expect(fieldsOf('sass', files)).toMatchObject(fields);
});
