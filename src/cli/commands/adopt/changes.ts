// What will differ from a project's containers after its adoption, for the plan. Pure.

import { findingsOf } from '../../../importing/draft.ts';
import type { Subject } from './relations.ts';

export const commonChanges =
  "each container gets a new MAC address, a new host name unless it sets one, orion's labels and variables, and a shareable IPC namespace. In a secure cluster, one without added capabilities loses MKNOD";

/** The plan has its own words for these, or they change nothing. */
const saidOtherwise = /^Left out: (?:logging|depends_on|network_mode: bridge)|^Containers on the /;

export function changesOf({ project, draft }: Subject): readonly string[] {
  const ofImport = (draft === undefined ? [] : findingsOf(draft))
    .filter(({ urgency, subject, text }) => urgency === 'check' || (subject && text.startsWith('Left out')))
    .filter(({ text }) => !saidOtherwise.test(text))
    .map(({ subject, text }) => [subject ?? [], text.replace(/\.?(?:\n.*)?$/s, '')].flat().join(': '));
  const images = project.localImages.map((image) => `no registry has ${image}, so the cluster stores it`);
  return [...new Set([...images, ...project.changes, ...ofImport])];
}
