// The names of a preview. All derive from its label: the branch as a DNS label.
//
// `db.orion` and the hosts of routes are rewritten in variables, commands and imported files, and the preview fails if one names a
// service of another manifest. Dependencies, routes and mounts that name another manifest's service or job are left out. A queue is
// renamed in variables with QUEUE in their name.

import { fnv1a } from '../../lib/fnv.ts';
import { previewValuePrefixOf } from '../../model/preview-mark.ts';

const nameCharsMax = 63;
const labelCharsMax = 40;

/** `REPOSITORY-LABEL`. The label ends with a digest if the branch is too long, or the plain owner is `taken`. */
export function previewOwner(repository: string, branch: string, taken: ReadonlySet<string>): string {
  const label = (branch.toLowerCase().match(/[a-z0-9]+/g) ?? ['branch']).join('-');
  const plain = `${repository}-${label}`;
  const charsMax = Math.min(nameCharsMax, repository.length + 1 + labelCharsMax);
  return plain.length <= charsMax && !taken.has(plain) ? plain : withDigest(plain, branch, charsMax);
}

export const labelOf = (repository: string, owner: string): string => owner.slice(repository.length + 1);

/** Two dashes, so that `shop` on the branch `db` does not take the name `shop-db`. */
export const previewName = (name: string, label: string): string => fitted(`${name}--${label}`);

/** The secret or setting that users set for the previews of a repository, in place of `name`. */
export const suppliedName = (repository: string, name: string): string =>
  fitted(`${previewValuePrefixOf(repository)}${name}`);

/** A wildcard stays the first label. */
export const previewHost = (host: string, label: string): string =>
  host.startsWith('*.') ? `*.${label}${host.slice(1)}` : `${label}.${host}`;

const fitted = (name: string): string =>
  name.length <= nameCharsMax ? name : withDigest(name, name, nameCharsMax);

function withDigest(name: string, source: string, charsMax: number): string {
  const digest = fnv1a(source).toString(36);
  return `${name.slice(0, charsMax - 1 - digest.length).replace(/-+$/, '')}-${digest}`;
}
