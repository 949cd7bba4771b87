// What will differ from a project's containers after its adoption, for the plan. Pure.

import { findingsOf, type ManifestDraft } from '../../../importing/draft.ts';
import type { Note } from '../../../importing/grouping.ts';
import type { Subject } from './relations.ts';

export const commonChanges =
  "each container gets a new MAC address, a new host name unless it sets one, orion's labels and variables, and a shareable IPC namespace. In a secure cluster, one without added capabilities loses MKNOD";

/** The plan has its own words for these, or they change nothing. */
const saidOtherwise = /^Left out: (?:logging|depends_on|network_mode: bridge)|^Containers on the /;

export function changesOf({ project, draft }: Subject): readonly string[] {
  const ofImport = (draft === undefined ? [] : findingsOf(draft))
    .filter(
      ({ urgency, subject, text }) =>
        urgency === 'check' || urgency === 'info' || (subject && text.startsWith('Left out')),
    )
    .filter(({ text }) => !saidOtherwise.test(text))
    .map(({ subject, text }) => [subject ?? [], text.replace(/\.?(?:\n.*)?$/s, '')].flat().join(': '));
  const images = project.localImages.map((image) => `no registry has ${image}, so the cluster stores it`);
  return [...new Set([...images, ...(project.losses ?? []), ...project.changes, ...ofImport])];
}

/** The changes that the user must know before agreeing: lost data, other ports, and the file's notes that need a decision. */
export const notesOf = ({ name, project, draft, access }: Subject): readonly Note[] => [
  ...[...(project.losses ?? []), ...(access?.notes ?? [])].map((text) => ({ subject: name, text })),
  ...(draft === undefined ? [] : notesOfDraft(draft)),
];

export const notesOfDraft = (draft: ManifestDraft): readonly Note[] =>
  findingsOf(draft)
    .filter(({ urgency, text }) => urgency === 'check' && !saidOtherwise.test(text))
    .map(({ subject = draft.name, text }) => ({ subject, text: text.replace(/\n.*/s, '') }));
