// The mistakes that an import finds: in the file that it reads, and in the manifest that it makes.

import { isOrionError, OrionError } from '../lib/errors.ts';
import { partsOf } from '../model/documents/value-path.ts';
import { parseManifests } from '../model/manifest/manifest.ts';
import { describeIssue } from '../views/issue-text.ts';
import { documentOfDraft, type Finding, type ManifestDraft, namedPath } from './draft.ts';

/** `error` with its issues in the message, each with file and line. */
export function errorIn(file: string, error: OrionError): OrionError {
  const issues = error.issues.map((issue) => describeIssue(issue, file));
  return new OrionError(error.code, [`${file}: ${error.message}`, ...issues].join('\n'), { cause: error });
}

/** The last step of an import: a value that apply would refuse gets a comment that says what to write. */
export function validated<Draft extends ManifestDraft>(draft: Draft): Draft {
  try {
    parseManifests(JSON.stringify(documentOfDraft(draft)), 'json', {
      readSource: () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 0 }),
      readMounted: () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 1 }),
      readEnvFile: () => ({}),
    });
    return draft;
  } catch (error) {
    if (!isOrionError(error)) throw error;
    const issues = error.issues.length > 0 ? error.issues : [{ path: '', message: error.message }];
    const findings = issues.map(({ path, message }): Finding => ({
      urgency: 'todo',
      text: path === '' ? message : `Apply refuses ${namedPath(draft, path)}: ${message}`,
      path: partsOf(path) as Finding['path'],
    }));
    return { ...draft, notes: [...draft.notes, ...findings] };
  }
}
