// Keeps the encrypted files of privileged programs from developers, who can read their stored form. A developer may mount stored files
// only if they could read them anyway: through a program, or a revision of it, that is not privileged.

import type { Reason } from '../../model/refusals/reason.ts';
import { fileKeySecret } from '../../model/security/own-secrets.ts';
import { inheritanceOf } from '../../model/security/privileges.ts';
import { fileKeysOf } from '../../model/services/mounted-files.ts';
import type { Owner, Privileges } from './privileged.ts';

/** Why a developer may not give `after` the files that `before` lacks. */
export function reasonForFiles(
  before: Owner | undefined,
  after: Owner,
  privileges: Privileges,
): Reason | undefined {
  const kept = fileKeysOf(before?.spec ?? {});
  const isProtected = (key: string): boolean =>
    !kept.includes(key) &&
    privileges.rows.security.secret(fileKeySecret(key)) !== undefined && // A new key came with the command.
    !readableKeys(privileges).has(key);
  return fileKeysOf(after.spec).some(isProtected) ? ['admin-files', after.metadata.name] : undefined;
}

/** A cache, since one command can change many programs (P5 of privileged.ts). */
const known = new WeakMap<Privileges, ReadonlySet<string>>();

function readableKeys(privileges: Privileges): ReadonlySet<string> {
  const { rows } = privileges;
  const ofOwner = (owner: Owner): readonly string[] => {
    const revisions = owner.kind === 'Service' ? rows.revisionsOf(owner.metadata.name) : [];
    const inherited = inheritanceOf(owner.metadata)?.mounts ?? [];
    return [{ spec: owner.spec, followed: [] }, ...revisions].flatMap(({ spec, followed = [] }) => {
      if (spec.mountedFiles === undefined) return [];
      const privilege = privileges.of(owner) ?? privileges.ofSpec({ ...owner, spec } as Owner, inherited);
      if (privilege !== undefined) return [];
      return fileKeysOf(spec).concat(followed.flatMap(({ current }) => current?.key ?? []));
    });
  };
  const keys =
    known.get(privileges) ?? new Set([...rows.all('service'), ...rows.all('job')].flatMap(ofOwner));
  known.set(privileges, keys);
  return keys;
}
