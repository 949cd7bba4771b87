// The last step of an import: a value that apply would refuse gets a comment that says what to write.

import { isOrionError } from '../../../lib/errors.ts';
import { partsOf } from '../../../model/documents/document.ts';
import { parseManifests } from '../../../model/manifest/manifest.ts';
import { documentOfDraft, type Finding, type ManifestDraft } from './draft.ts';

export function validated(draft: ManifestDraft): ManifestDraft {
  try {
    parseManifests(JSON.stringify(documentOfDraft(draft)), 'json', {
      readSource: () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 0 }),
      readEnvFile: () => ({}),
    });
    return draft;
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    const findings = error.issues.map(({ path, message }): Finding => ({
      urgency: 'todo',
      text: `Apply refuses ${path.replace(/^spec\.\w+\[\d+\]\./, '')}: ${message}`,
      path: partsOf(path) as Finding['path'],
    }));
    return { ...draft, notes: [...draft.notes, ...findings] };
  }
}
