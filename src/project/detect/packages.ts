// Detects the start and install commands of a Node project or a single Node program.

import { existsSync } from 'node:fs';
import { basename, extname, join, resolve } from 'node:path';
import { unreachable } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { splitShellWords } from '../../model/manifest/shell-words.ts';
import { nameFrom } from '../../model/names.ts';
import { isSent } from '../sent-files.ts';
import { type Built, builtBy, isDevelopmentServer } from './frameworks.ts';
import { otherProjectIn, usesDeno } from './languages.ts';
import { listeningIn, listeningOf, sourceOf } from './listening.ts';
import { NodePackage } from './node-package.ts';
import type { Program } from './program.ts';

/** Packages whose use suggests that a program listens on a port. */
const serverPackages = [
  'express',
  'fastify',
  'koa',
  '@hapi/hapi',
  '@nestjs/core',
  'next',
  'nuxt',
  'hono',
  'ws',
];

export const scriptPattern = /\.[cm]?[jt]s$/;

/** Files to try if package.json names none. */
const entries = ['server', 'app', 'main', 'index'].flatMap((name) =>
  ['js', 'mjs', 'cjs', 'ts', 'mts'].map((extension) => `${name}.${extension}`),
);

/** What a start script runs by itself, without `npm start`. */
interface Started {
  readonly runtime: 'node' | 'bun';
  readonly entry: string;
  readonly args: readonly string[];
}

/** A program without its name and its build. */
interface Running extends Pick<Program, 'fields' | 'description' | 'port'> {
  readonly isBuilt: boolean;
  /** The command that it runs, if that may need tools of the project. */
  readonly line?: string;
}

/**
 * The Node program in `directory`, if any. `file`: the one to run, relative to `directory`. Throws `USAGE` for a
 * framework whose build makes nothing that a node can run.
 */
export function packageProgram(directory: string, file?: string): Program | undefined {
  const project = new NodePackage(directory);
  const running = file === undefined ? detected(project) : ofEntry(project, nodeRunning(file));
  if (running === undefined || (file === undefined && belongsToOtherProject(project, running)))
    return undefined;
  const { fields, description, port, isBuilt, line = '' } = running;
  const { command, notes } = project.installing({ build: isBuilt ? 'build' : undefined, line });
  return {
    name: nameFrom(file === undefined || isGeneric(file) ? project.name : basename(file, extname(file))),
    fields: { source: directory, ...(command !== undefined && { build: command }), ...fields },
    description: command === undefined ? description : `${description}, after \`${command}\``,
    port,
    notes,
  };
}

/** Start scripts that only compile assets. */
const assetTool =
  /^(?:npx )?(?:webpack|encore|mix|gulp|grunt|rollup|esbuild|tailwindcss|postcss|sass|wp-scripts|(?:npm run|yarn|pnpm) (?:dev|watch))\b/;

/** Whether `running` is no Node program, but the assets or the Deno code of a project in another language. */
function belongsToOtherProject(project: NodePackage, { fields, isBuilt }: Running): boolean {
  const { directory } = project;
  const start = project.script('start');
  if (start !== undefined && !isDevelopmentServer(start) && !assetTool.test(start)) return false;
  const other = otherProjectIn(directory);
  const { runtime, entry } = fields;
  if (typeof entry !== 'string') {
    const isSite = runtime === 'static';
    // Vite without a page builds assets.
    const lacksPage = isSite && builtBy(project)?.title === 'Vite' && !hasPage(directory);
    const isAssets = isSite || (start !== undefined && builtBy(project) === undefined);
    return other !== undefined && isAssets && (other.hasProgram || lacksPage);
  }
  const source = sourceOf(directory, entry);
  const hasPackage = Object.keys(project.fields).length > 0;
  if (other?.language === 'Deno') return !hasPackage || usesDeno.test(source);
  const isServer = listeningIn(source).port !== undefined || project.uses(...serverPackages);
  return other?.hasProgram === true && !isServer && !(isBuilt && builtBy(project) !== undefined);
}

const hasPage = (directory: string): boolean =>
  ['.', 'src', 'client', 'frontend', 'web'].some((root) => existsSync(join(directory, root, 'index.html')));

/** Generic names that do not identify a program. */
const isGeneric = (file: string): boolean => /^(?:server|app|main|index)\.\w+$/.test(basename(file));

const nodeRunning = (entry: string): Started => ({ runtime: 'node', entry, args: [] });

function detected(project: NodePackage): Running | undefined {
  const script = project.script('start');
  const built = builtBy(project);
  if (built !== undefined && (script === undefined || isDevelopmentServer(script)))
    return ofBuilt(project, built);
  if (script !== undefined) {
    const started = startedBy(script);
    return (started && ofEntry(project, started)) ?? ofCommand(project, [project.manager, 'start'], script);
  }
  const entry = [project.fields['main'], ...entries].find(
    (one): one is string =>
      typeof one === 'string' && scriptPattern.test(one) && existsSync(join(project.directory, one)),
  );
  return entry === undefined ? undefined : ofEntry(project, nodeRunning(entry));
}

/** Undefined if the file neither exists nor is built. */
function ofEntry(project: NodePackage, { runtime, entry, args }: Started): Running | undefined {
  const { directory } = project;
  const file = entry.replace(/^\.\//, '');
  const needsBuild = !isSent(directory, resolve(directory, file)) || builtBy(project) !== undefined;
  const isBuilt = needsBuild && project.script('build') !== undefined;
  if (!isBuilt && !existsSync(join(directory, file))) return undefined;
  const { port } = listeningIn(sourceOf(directory, file));
  return {
    fields: { runtime, entry: file, ...(args.length > 0 && { args }) },
    description: `${file} with ${runtime}`,
    port: port ?? (isBuilt || project.uses(...serverPackages) ? 'PORT' : undefined),
    isBuilt,
  };
}

/** `script`: the line of package.json that `command` runs, if any. */
function ofCommand(project: NodePackage, command: readonly string[], script: string | undefined): Running {
  const line = script ?? command.join(' ');
  const file = /\bnode (?:-\S+ )*([\w./-]+)$/.exec(line)?.[1];
  const ofFile = file === undefined ? undefined : listeningIn(sourceOf(project.directory, file)).port;
  return {
    fields: { runtime: 'command', command },
    description: `\`${command.join(' ')}\`${script === undefined ? '' : ` (${script})`}`,
    port: listeningOf(line).port ?? ofFile ?? 'PORT',
    isBuilt: project.script('build') !== undefined,
    line,
  };
}

function ofBuilt(project: NodePackage, { title, output }: Built): Running | undefined {
  switch (output.kind) {
    case 'entry': {
      const running = ofEntry(project, nodeRunning(output.entry));
      return running && { ...running, fields: { ...running.fields, ...(output.env && { env: output.env }) } };
    }
    case 'command':
      return ofCommand(project, output.command, project.script(output.command[2] ?? ''));
    case 'site':
      return {
        fields: { runtime: 'static', path: output.path, static: { fallback: 'index.html' } },
        description: `the site in ${output.path}`,
        port: 'PORT',
        isBuilt: true,
      };
    case 'unusable':
      throw new OrionError(
        'USAGE',
        `this project uses ${title}, and its build makes no server for Node: ${output.hint}\nOr name the commands: --build 'npm install && npm run build' --command 'node SERVER.js'`,
      );
    default:
      return unreachable(output);
  }
}

/** Undefined if the script needs a shell, a Node option, or a tool of the project. */
function startedBy(script: string): Started | undefined {
  if (/[$&|;<>*?`(){}]/.test(script)) return undefined;
  const split = splitShellWords(script);
  const [program, ...words] = split.kind === 'words' ? split.words : [];
  if (program !== 'node' && program !== 'bun') return undefined;
  const [entry, ...args] = program === 'bun' && words[0] === 'run' ? words.slice(1) : words;
  return entry !== undefined && scriptPattern.test(entry) && !entry.startsWith('-')
    ? { runtime: program, entry, args }
    : undefined;
}
