// Compares `orion import` with `docker-compose config`, for every Compose file below the given directories.
//
//   node dist/test/compose/main.js [--verbose] [DIRECTORY...]       # default: test/importing
//
// The oracle is $ORION_TEST_COMPOSE, or docker-compose in PATH. A file fails if its manifest differs from Compose's reading, or
// is refused by a cluster, and no comment says so. docs/reference/compose.md explains the figures.

import { readdirSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { textOfDraft } from '../../src/importing/draft.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import type { Manifest } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { importCompose } from '../../src/project/other-tools/compose/compose.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { lockedLab } from '../state/locked-lab.ts';
import { differencesOf, readMounted } from './compare.ts';
import { askOracle, environment, type JsonMap } from './oracle.ts';

interface Result {
  /** `refused`: by both. `changed`: it needs no edit, but an option that affects the container is left out. */
  readonly kind: 'refused' | 'wrong' | 'needs an edit' | 'changed' | 'same';
  readonly reasons: readonly string[];
  readonly hasBuild?: boolean;
}

/** Differences that every app has by design, and that change nothing for the program in a container. */
const byDesign = /^(?:restart|networks|labels|logging|develop|healthcheck\.start_interval)$/;

/** What `attempt` returns, or the message of its OrionError. */
function tried<T>(attempt: () => T): { readonly value: T } | { readonly error: string } {
  try {
    return { value: attempt() };
  } catch (error) {
    if (!isOrionError(error)) throw error;
    return { error: [error.message, ...error.issues.map(({ message }) => message)].join(' ') };
  }
}

/** Why the state of an empty secure cluster would refuse `manifest`. */
function refusalOf(manifest: Manifest): string | undefined {
  if (manifest.sections?.secrets !== undefined) return undefined; // Only a peer can generate them.
  const lab = lockedLab();
  const result = lab.run({ kind: 'manifest.apply', manifests: [manifest], prune: false });
  return result.kind === 'refused' ? JSON.stringify(result) : undefined;
}

const readSource = (): { digest: string; bytes: number } => ({
  digest: `sha256:${'0'.repeat(64)}`,
  bytes: 1,
});

function resultOf(oracle: string, file: string): Result {
  const verdict = askOracle(oracle, file);
  const imported = tried(() => textOfDraft(importCompose([file], { env: environment, profiles: [] }), file));
  const edits = 'value' in imported ? (imported.value.match(/(?<=# )EDIT: .*/g) ?? []) : [imported.error];
  if (verdict.kind === 'refused')
    return { kind: edits.length > 0 ? 'refused' : 'wrong', reasons: [`Compose: ${verdict.why}`] };
  const hasBuild = Object.values(verdict.project['services'] as JsonMap).some(
    (service) => 'build' in (service as JsonMap),
  );
  const result = (kind: Result['kind'], reasons: readonly string[]): Result => ({ kind, reasons, hasBuild });
  if ('error' in imported) return result('needs an edit', edits);
  const parsed = tried(
    () => parseManifests(imported.value, 'yaml', { readSource, readMounted })[0] as Manifest,
  );
  if ('error' in parsed)
    return edits.length > 0 ? result('needs an edit', edits) : result('wrong', [parsed.error]);
  const differences = differencesOf(verdict.project, parsed.value, imported.value);
  const silent = differences.filter(({ isCommented }) => !isCommented).map((one) => JSON.stringify(one));
  if (silent.length > 0) return result('wrong', silent);
  if (edits.length > 0) return result('needs an edit', edits);
  const refusal = refusalOf(parsed.value);
  if (refusal !== undefined) return result('wrong', [refusal]);
  const changed = [...new Set(differences.map(({ key }) => key))].filter((key) => !byDesign.test(key));
  return result(changed.length > 0 ? 'changed' : 'same', changed);
}

function main(): void {
  const { values, positionals } = parseArgs({
    options: { verbose: { type: 'boolean' } },
    allowPositionals: true,
  });
  const oracle = process.env['ORION_TEST_COMPOSE'] ?? findProgram('docker-compose');
  if (oracle === undefined) throw new Error('docker-compose is not installed: set ORION_TEST_COMPOSE');
  const files = (positionals.length > 0 ? positionals : ['test/importing'])
    .flatMap((root) =>
      readdirSync(root, { recursive: true, encoding: 'utf8' }).map((path) => resolve(root, path)),
    )
    .filter((path) => /^(?:docker-)?compose(?:-[\w-]+)?\.ya?ml$/.test(basename(path)))
    .toSorted();
  const results = files.map((file) => {
    const result = resultOf(oracle, file);
    if (result.kind === 'wrong' || (values.verbose === true && result.kind !== 'same')) {
      console.log([`${relative('.', file)}: ${result.kind}`, ...result.reasons].join('\n    '));
    }
    return result;
  });
  const count = (some: readonly Result[], ...kinds: Result['kind'][]): number =>
    some.filter(({ kind }) => kinds.includes(kind)).length;
  const plain = results.filter(({ hasBuild }) => hasBuild === false);
  const wrong = count(results, 'wrong');
  console.log(
    `${files.length} files: ${count(results, 'refused')} refused by both, ${results.filter(({ hasBuild }) => hasBuild).length} with build`,
  );
  console.log(
    `of the other ${plain.length}, ${count(plain, 'same', 'changed')} need no edit, and ${count(plain, 'same')} of those lose no option`,
  );
  console.log(`${files.length - wrong} passed, ${wrong} failed`);
  process.exitCode = wrong === 0 && files.length > 0 ? 0 : 1;
}

main();
