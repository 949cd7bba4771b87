// Hints for a directory or file that `orion start` cannot run by itself.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { manifestNames } from '../../model/manifest/file-names.ts';
import { type OtherProject, otherProjectIn } from './languages.ts';
import { NodePackage } from './node-package.ts';

interface Kind {
  readonly files: readonly string[];
  readonly what: string;
  /** Suggested commands; `PATH` is replaced by the user's argument, and `TYPED` by the user's command. */
  readonly hint: string;
}

const kinds: readonly Kind[] = [
  {
    files: manifestNames,
    what: 'a manifest of orion',
    hint: 'orion apply -f PATH',
  },
  {
    files: ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'],
    what: 'a Compose file',
    hint: 'orion import FILE > orion.yaml && orion apply -f orion.yaml',
  },
  {
    files: ['ecosystem.config.js', 'ecosystem.config.cjs', 'ecosystem.config.json', 'Procfile'],
    what: 'a list of processes',
    hint: 'orion import FILE > orion.yaml && orion apply -f orion.yaml',
  },
];

const dockerfile: Kind = {
  files: ['Dockerfile', 'Containerfile'],
  what: 'which is built only without --build',
  hint: 'TYPED',
};

/** Describes `directory`, which the user gave as `path`, and suggests commands. */
export function hintFor(directory: string, path: string, typed: string): string {
  const firstOf = (files: readonly string[]): string | undefined =>
    files.find((one) => existsSync(join(directory, one)));
  const other = otherProjectIn(directory);
  for (const { files, what, hint } of other === undefined ? [...kinds, dockerfile] : kinds) {
    const file = firstOf(files);
    if (file === undefined) continue;
    const line = hint.replaceAll(
      /FILE|PATH|TYPED/g,
      (word) => ({ FILE: join(path, file), PATH: path })[word] ?? typed,
    );
    return `it has ${file}, ${what}. Type:\n  ${line}`;
  }
  if (other !== undefined) return otherHint(other, new NodePackage(directory), typed);
  const script = firstOf(['app.py', 'main.py']);
  if (script !== undefined)
    return `it has ${script}, a Python program. Type:\n  ${typed} --command 'python3 -u ${script}'`;
  return `it has no start script in a package.json, no program such as server.js, and no index.html. Specify the command:\n  ${typed} --command './server --some-option'`;
}

function otherHint(
  { language, files, build, command }: OtherProject,
  assets: NodePackage,
  typed: string,
): string {
  const hasAssets = assets.script('build') !== undefined;
  // Go embeds the assets, so they are built first. In other languages, they may import installed packages.
  const steps = [build, hasAssets ? assets.installing({ build: 'build' }).command : undefined].filter(
    Boolean,
  );
  const line = (language === 'Go' ? steps.toReversed() : steps).join(' && ');
  const options = `${line === '' ? '' : `--build '${line}' `}--command '${command}'`;
  return `it has ${files.join(' and ')}, a ${language} project. Type:\n  ${typed} ${options}`;
}
