// The files that define the deployment of a commit. Their names also decide its kind, so a list of files is all that a push
// or a followed repository must remember to deploy each commit as it did the first.

import { existsSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { overrideFileIn } from '../importing/compose/load/file-names.ts';
import { OrionError } from '../lib/errors.ts';
import type { ClusterFacts } from '../model/commit-plan.ts';
import { packageFile, siteFile } from '../model/defining-files.ts';
import { manifestNames } from '../model/manifest/file-names.ts';
import { assertInCheckout } from './checkout.ts';
import { chooseProgram, dockerfileProgram, isDockerfile } from './detect/dockerfile.ts';
import { packageProgram } from './detect/packages.ts';
import { detectedIn, programAt } from './detect/paths.ts';
import { processFileAt } from './detect/process-files.ts';
import type { Program } from './detect/program.ts';
import { composeFileIn, isCompose } from './other-tools/compose/file-names.ts';

/** `files`: relative to the directory of the app. */
export type Definition = { readonly files: readonly string[] } & (
  | { readonly kind: 'manifest' | 'compose' | 'processes' }
  | { readonly kind: 'program'; readonly program: Program }
);

/** Undefined if the directory has nothing that orion can run. */
export function detectDefinition(directory: string, cluster: ClusterFacts): Definition | undefined {
  const inside = (...files: readonly (string | undefined)[]): readonly string[] =>
    files.flatMap((file) => (file === undefined ? [] : relative(directory, file)));
  const manifest = manifestNames.find((name) => existsSync(join(directory, name)));
  if (manifest !== undefined) return { kind: 'manifest', files: [manifest] };
  const compose = composeFileIn(directory);
  if (compose !== undefined)
    return { kind: 'compose', files: inside(compose, overrideFileIn({ isFile: existsSync }, directory)) };
  const processes = processFileAt(directory);
  if (processes !== undefined) return { kind: 'processes', files: inside(processes) };
  const found = detectedIn(directory);
  if (found === undefined) return undefined;
  const program = chooseProgram(found, cluster.service, cluster.lacksEngine !== true);
  const { dockerfile, runtime } = program.fields;
  const isSite = runtime === 'static' && packageProgram(directory) === undefined;
  const file = typeof dockerfile === 'string' ? dockerfile : isSite ? siteFile : packageFile;
  return { kind: 'program', program, files: [file] };
}

/** Throws `USAGE` if the directory no longer has what `files` name. `hint`: how to choose others. */
export function definitionBy(files: readonly string[], directory: string, hint: string): Definition {
  const gone = (what: string): OrionError =>
    new OrionError(
      'USAGE',
      `the commit has no ${what}, from which the app is deployed: restore it, or ${hint}`,
    );
  const [first = ''] = files;
  const path = join(directory, first);
  for (const file of files) {
    assertInCheckout(join(directory, file));
    // A Node program needs no package.json.
    if (file !== packageFile && !existsSync(join(directory, file))) throw gone(file);
  }
  if (isDockerfile(basename(first)) || first === siteFile || first === packageFile) {
    if (files.length > 1)
      throw new OrionError('USAGE', `${first} cannot be merged with other files: ${hint}`);
    const program = programBy(first, directory);
    if (program === undefined) throw gone('Node program');
    return { kind: 'program', program, files };
  }
  if (processFileAt(path) === path) return { kind: 'processes', files };
  return { kind: !manifestNames.includes(first) && isCompose(path) ? 'compose' : 'manifest', files };
}

function programBy(file: string, directory: string): Program | undefined {
  if (file === packageFile) return packageProgram(directory);
  if (file === siteFile) return programAt(file, {}, directory);
  return dockerfileProgram(directory, file, detectedIn(directory)?.asProcess);
}
