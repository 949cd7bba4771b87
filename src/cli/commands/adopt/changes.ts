// What will differ from a project's containers after its adoption, for the plan. Pure.

import { findingsOf } from '../../../importing/draft.ts';
import type { Subject } from './relations.ts';

export function changesOf({ project, draft }: Subject): readonly string[] {
  const ofImport = (draft === undefined ? [] : findingsOf(draft))
    .filter(
      ({ urgency, subject, text }) =>
        urgency === 'check' ||
        (subject !== undefined && /^Left out: (?!logging|depends_on|network_mode)/.test(text)),
    )
    .map(({ subject, text }) => [subject ?? [], text.replace(/\.?(?:\n.*)?$/s, '')].flat().join(': '));
  const images = project.localImages.map((image) => `no registry has ${image}, so the cluster stores it`);
  return [...new Set([...images, ...project.changes, ...ofImport])];
}
