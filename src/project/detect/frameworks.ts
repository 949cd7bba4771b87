// Detects the output of a web framework's `build` script: a server, or a static site.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { textOf } from '../project.ts';
import type { NodePackage } from './node-package.ts';

type Output =
  | { readonly kind: 'entry'; readonly entry: string; readonly env?: Readonly<Record<string, string>> }
  | { readonly kind: 'command'; readonly command: readonly string[] }
  | { readonly kind: 'site'; readonly path: string }
  /** Nothing that a node can run; `hint` says what to type. */
  | { readonly kind: 'unusable'; readonly hint: string };

interface Framework {
  readonly title: string;
  readonly packages: readonly string[];
  /** The name of its configuration file, without `.config.js`. */
  readonly config?: string;
  /** The port of its server without `PORT`. */
  readonly defaultPort?: number;
  /** Undefined: the project does not use it to build a site or server. */
  readonly output: (project: NodePackage, config: string) => Output | undefined;
}

const entry = (file: string): Output => ({ kind: 'entry', entry: file });
const site = (path: string): Output => ({ kind: 'site', path });
const unusable = (hint: string): Output => ({ kind: 'unusable', hint });
const tool = (name: string, ...args: readonly string[]): Output => ({
  kind: 'command',
  command: [`node_modules/.bin/${name}`, ...args],
});
const script = (project: NodePackage, name: string): Output => ({
  kind: 'command',
  command: [project.manager, 'run', name],
});

/** The text of `key: 'text'` in a configuration file. */
const option = (config: string, key: string): string | undefined =>
  new RegExp(`\\b${key}\\s*:\\s*['"\`](?:\\./)?([^'"\`$]+)['"\`]`).exec(config)?.[1];

const nitroServer = entry('.output/server/index.mjs');

/** Remix and its successor build a request handler, which a separate package serves. */
function remixOutput(project: NodePackage, config: string, scope: string, server: string): Output {
  const directory = option(config, 'buildDirectory') ?? 'build';
  if (/\bssr\s*:\s*false/.test(config)) return site(`${directory}/client`);
  if (!project.uses(`${scope}/serve`)) return unusable(`add its server: npm install ${scope}/serve`);
  const isClassic = /\bremix build\b/.test(project.script('build') ?? '');
  return tool(server, isClassic ? 'build/index.js' : `${directory}/server/index.js`);
}

/** The first match counts: most frameworks use Vite, too. */
const frameworks: readonly Framework[] = [
  {
    title: 'SvelteKit',
    packages: ['@sveltejs/kit'],
    config: 'svelte',
    defaultPort: 3000,
    output: (project, config) => {
      const adapter =
        /@sveltejs\/adapter-(\w+)/.exec(config)?.[1] ??
        ['node', 'static'].find((one) => project.uses(`@sveltejs/adapter-${one}`));
      if (adapter === 'node') return entry(`${option(config, 'out') ?? 'build'}/index.js`);
      if (adapter === 'static') return site(option(config, 'pages') ?? 'build');
      return unusable('import this adapter in svelte.config.js: npm install -D @sveltejs/adapter-node');
    },
  },
  {
    title: 'Nuxt',
    packages: ['nuxt'],
    config: 'nuxt',
    defaultPort: 3000,
    output: (project, config) => {
      if (/^\D*2\b/.test(project.versionOf('nuxt') ?? '')) return tool('nuxt', 'start');
      if (/\bgenerate\b/.test(project.script('build') ?? '')) return site('.output/public');
      const preset = /\bnitro\s*:\s*\{[^}]*/.exec(config)?.[0] ?? '';
      if ((option(preset, 'preset') ?? 'node').startsWith('node')) return nitroServer;
      return unusable("write nitro: { preset: 'node-server' } in nuxt.config");
    },
  },
  {
    title: 'Next.js',
    packages: ['next'],
    config: 'next',
    defaultPort: 3000,
    output: (_, config) =>
      option(config, 'output') === 'export'
        ? site(option(config, 'distDir') ?? 'out')
        : tool('next', 'start'),
  },
  {
    title: 'Astro',
    packages: ['astro'],
    config: 'astro',
    defaultPort: 4321,
    output: (project, config) => {
      const directory = option(config, 'outDir') ?? 'dist';
      const isNode = config === '' ? project.uses('@astrojs/node') : config.includes('@astrojs/node');
      if (!isNode)
        return /\badapter\s*:/.test(config) ? unusable('type: npx astro add node') : site(directory);
      if (option(config, 'mode') === 'middleware')
        return unusable("write mode: 'standalone' in astro.config");
      // Its default, `localhost`, may be ::1 alone.
      return { kind: 'entry', entry: `${directory}/server/entry.mjs`, env: { HOST: '127.0.0.1' } };
    },
  },
  {
    title: 'React Router',
    packages: ['@react-router/dev'],
    config: 'react-router',
    defaultPort: 3000,
    output: (project, config) => remixOutput(project, config, '@react-router', 'react-router-serve'),
  },
  {
    title: 'Remix',
    packages: ['@remix-run/dev'],
    config: 'vite',
    defaultPort: 3000,
    output: (project, config) => remixOutput(project, config, '@remix-run', 'remix-serve'),
  },
  {
    title: 'NestJS',
    packages: ['@nestjs/core'],
    output: (project) =>
      project.script('start:prod') === undefined ? entry('dist/main.js') : script(project, 'start:prod'),
  },
  {
    title: 'Analog',
    packages: ['@analogjs/platform'],
    defaultPort: 3000,
    output: () => entry('dist/analog/server/index.mjs'),
  },
  {
    title: 'Angular',
    packages: ['@angular/ssr'],
    defaultPort: 4000,
    output: (project) => {
      const name = project.scriptNames.find((one) => one.startsWith('serve:ssr'));
      return name === undefined ? unusable('type: npx ng add @angular/ssr') : script(project, name);
    },
  },
  { title: 'Nitro', packages: ['nitro', 'nitropack', 'vinxi'], defaultPort: 3000, output: () => nitroServer },
  {
    title: 'a server framework',
    packages: [
      '@solidjs/start',
      '@tanstack/react-start',
      '@tanstack/solid-start',
      '@builder.io/qwik-city',
      'vike',
    ],
    output: () => unusable('add its adapter for Node, and a start script that runs the server'),
  },
  {
    title: 'Vite',
    packages: ['vite'],
    config: 'vite',
    output: ({ directory }, config) =>
      existsSync(join(directory, 'index.html')) || /\b(?:root|input)\s*:/.test(config)
        ? site(option(config, 'outDir') ?? 'dist')
        : undefined,
  },
  { title: 'Parcel', packages: ['parcel'], output: () => site('dist') },
  { title: 'Create React App', packages: ['react-scripts'], output: () => site('build') },
  { title: 'Eleventy', packages: ['@11ty/eleventy'], output: () => site('_site') },
  { title: 'Gatsby', packages: ['gatsby'], output: () => site('public') },
];

export interface Built {
  readonly title: string;
  readonly defaultPort: number | undefined;
  readonly output: Output;
}

/** Undefined for a project without a known framework, or without a `build` script. */
export function builtBy(project: NodePackage): Built | undefined {
  const framework = frameworks.find(({ packages }) => project.uses(...packages));
  if (framework === undefined || project.script('build') === undefined) return undefined;
  const { title, config, defaultPort } = framework;
  const files =
    config === undefined ? [] : ['js', 'mjs', 'cjs', 'ts', 'mts'].map((end) => `${config}.config.${end}`);
  const text = files.map((file) => textOf(join(project.directory, file))).join('');
  const output = framework.output(project, text.replaceAll(/^[ \t]*\/\/.*$/gm, ''));
  return output && { title, defaultPort, output };
}

/** Whether a script starts a framework's server for development, which compiles as it runs and may ignore `PORT`. */
export const isDevelopmentServer = (line: string): boolean =>
  /^(?:vite|parcel|astro|nest start|ng serve|react-scripts start|gatsby develop|eleventy --serve|[\w-]+ (?:vite:)?dev)(?: |$)/.test(
    line,
  );
