// Converts a file of another tool to a manifest. The format is detected by file name, else by content.

import { basename } from 'node:path';
import type { LoadOptions } from '../../importing/compose/load/project.ts';
import type { ManifestDraft } from '../../importing/draft.ts';
import { errorIn, validated } from '../../importing/validation.ts';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import type { StoredValue } from '../../model/commit-plan.ts';
import { parseDocument } from '../../model/documents/document.ts';
import { isRaw } from '../../model/documents/raw.ts';
import { foreignKind, foreignProgram } from '../../model/manifest/foreign-files.ts';
import { textOfFile } from '../input-text.ts';
import { importCompose } from './compose/compose.ts';
import { isCompose } from './compose/file-names.ts';
import { importEcosystem } from './ecosystem.ts';
import { importProcfile, processLine } from './procfile.ts';
import { extractPasswords, type Security } from './program-passwords.ts';

interface ImportOptions extends LoadOptions {
  /** Of PM2: `production` for `env_production`. */
  readonly environment: string | undefined;
  /** The cluster that will run the processes. */
  readonly cluster?: Security;
}

/** `stored`: the values that the cluster must have before the manifest is applied. */
export type FileDraft = ManifestDraft & { readonly stored: readonly StoredValue[] };

/** The manifest for `file`. Throws `USAGE` for a file of another kind, and MALFORMED for one with a mistake in its syntax. */
export async function draftOfFile(file: string, options: ImportOptions): Promise<FileDraft> {
  try {
    return await imported(file, options);
  } catch (error) {
    if (!isOrionError(error) || error.issues.length === 0) throw error;
    throw errorIn(file, error);
  }
}

async function imported(file: string, options: ImportOptions): Promise<FileDraft> {
  switch (kindOf(file)) {
    case 'compose':
      return importCompose([file], options);
    case 'ecosystem':
      return withPasswords(await importEcosystem(file, options.environment), file, options);
    case 'procfile':
      return withPasswords(importProcfile(file), file, options);
    default:
      throw new OrionError(
        'USAGE',
        `${file} is neither a Compose file, an ecosystem file of PM2, nor a Procfile`,
      );
  }
}

const withPasswords = (
  draft: ManifestDraft,
  file: string,
  { name = draft.name, cluster }: ImportOptions,
): FileDraft => validated({ ...draft, stored: extractPasswords(draft, file, name, cluster) });

function kindOf(file: string): 'compose' | 'ecosystem' | 'procfile' | undefined {
  if (isCompose(file)) return 'compose';
  const name = basename(file);
  const text = textOfFile(file);
  if (/^Procfile/i.test(name)) return 'procfile';
  if (/\.[cm]?[jt]s$/.test(name) || foreignProgram(text) !== undefined) return 'ecosystem';
  if (/\.json5?$/.test(name) && /\bscript['"]?\s*:/.test(text)) return 'ecosystem';
  let value: unknown;
  try {
    ({ value } = parseDocument(text, 'yaml'));
  } catch (error) {
    if (!isOrionError(error, 'MALFORMED') || !isProcfile(text)) throw error;
    return 'procfile';
  }
  if (
    isRaw(value) &&
    value['apiVersion'] === undefined &&
    (isRaw(value['services']) || value['include'] !== undefined)
  ) {
    return 'compose';
  }
  if (isRaw(value) && (value['apps'] ?? value['pm2'] ?? value['script']) !== undefined) return 'ecosystem';
  if (Array.isArray(value) && value.every((one) => isRaw(one) && one['script'] !== undefined))
    return 'ecosystem';
  return foreignKind(value) === 'a Procfile' || isProcfile(text) ? 'procfile' : undefined;
}

const isProcfile = (text: string): boolean => {
  const lines = text.split(/[\r\n]+/).filter((line) => line.trim() !== '' && !line.startsWith('#'));
  return lines.length > 0 && lines.every((line) => /\S\s+\S/.test(processLine.exec(line.trim())?.[2] ?? ''));
};
