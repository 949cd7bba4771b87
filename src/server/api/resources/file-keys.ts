// Takes the keys of mounted files out of manifests before they enter the log (M2 to M4 of src/model/services/mounted-files.ts).

import { isOrionError } from '../../../lib/errors.ts';
import { randomHex } from '../../../lib/hash.ts';
import type { Manifest } from '../../../model/command.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { mapMountedArchives, type Mounter, mountersIn } from '../../../model/manifest/mounted-archives.ts';
import { fileKeySecret } from '../../../model/security/own-secrets.ts';
import { fileKeyUse, type SecretUse } from '../../../model/security/secret-uses.ts';
import type { SealedSecret } from '../../../model/security/security.ts';
import type { MountedArchive } from '../../../model/services/mounted-files-schema.ts';
import { currentArchivesOf, mountedArchivesOf } from '../../../model/services/mounted-files.ts';
import { decryptArchive, haveSameContent } from '../../../platform/pki/file-keys.ts';
import type { Archives } from '../../../protocol/api/archives.ts';
import { Privileges } from '../../state/privileged.ts';
import type { View } from '../../state/view.ts';
import type { Registrar } from '../context.ts';

interface KeyHost {
  readonly view: View;
  readonly registrar: Pick<Registrar, 'sealSecret'>;
  readonly openSecret: (use: SecretUse) => string | undefined;
  readonly archives: Pick<Archives, 'sort' | 'read'>;
  /** Resolves once `view` has all earlier writes. */
  readonly catchUp: () => Promise<unknown>;
  readonly isDeveloper: boolean;
}

/**
 * The suffix of a stored secret that came from an admin, and so needs no check. It names the archive, because a developer can pair a
 * stored key with another archive.
 */
const adminMark = ({ digest, bytes }: MountedArchive): string => `.${digest}.${bytes}`;

/** The manifests with `key` in place of each `secret`, and the new keys. Throws CONFLICT in an insecure cluster, or BUSY. */
export async function sealFileKeys(
  manifests: readonly Manifest[],
  { view, registrar, openSecret, archives, catchUp, isDeveloper }: KeyHost,
): Promise<{ readonly manifests: readonly Manifest[]; readonly fileKeys?: readonly SealedSecret[] }> {
  const asked = manifests.flatMap(programsIn).flatMap(({ spec }) => mountedArchivesOf(spec));
  if (asked.every(({ secret }) => secret === undefined)) return { manifests };
  await catchUp();

  const privileges = Privileges.in(view);
  const storedOf = ({ table, name }: Mounter): readonly MountedArchive[] => {
    const owner = view.table(table).get(name);
    if (owner === undefined || (isDeveloper && privileges.of(owner) !== undefined)) return []; // M4
    const followed = owner.kind === 'Service' && !isDeveloper ? currentArchivesOf(owner) : [];
    return [...mountedArchivesOf<MountedArchive>(owner.spec), ...followed];
  };
  const current = manifests.flatMap(mountersIn).flatMap(storedOf);
  // An archive that all peers have lost is replaced by the new one.
  const lost = new Set((await archives.sort(current)).lost.map(({ digest }) => digest));
  const secrets = new Map(
    current.flatMap(({ digest, key }) =>
      key === undefined || lost.has(digest) ? [] : [[key, openSecret(fileKeyUse(key))] as const],
    ),
  );

  const claimOf = ({ key = '' }: MountedArchive): string => secrets.get(key) ?? '';
  // M4.
  const genuine = new Set<MountedArchive>();
  for (const one of current) {
    const claim = claimOf(one);
    if (!asked.some(({ secret }) => secret !== undefined && haveSameContent(claim, secret))) continue;
    if (isDeveloper || claim.endsWith(adminMark(one)) || (await matchesClaim(one, claim, archives)))
      genuine.add(one);
  }

  const fileKeys: SealedSecret[] = [];
  const ids = new Map<string, string>();
  const keyFor = (secret: string): string => {
    const key = ids.get(secret) ?? randomHex(16);
    if (!ids.has(secret)) fileKeys.push(registrar.sealSecret(fileKeySecret(key), Buffer.from(secret)));
    ids.set(secret, key);
    return key;
  };
  const sealed = mapMountedArchives(manifests, (archive, mounter) => {
    const { digest, bytes, secret } = archive;
    if (secret === undefined) return archive;
    const stored = storedOf(mounter).find((one) => genuine.has(one) && haveSameContent(claimOf(one), secret));
    return stored ?? { digest, bytes, key: keyFor(isDeveloper ? secret : secret + adminMark(archive)) };
  });
  return { manifests: sealed, ...(fileKeys.length > 0 && { fileKeys }) };
}

async function matchesClaim(
  { digest, bytes }: MountedArchive,
  secret: string,
  archives: KeyHost['archives'],
): Promise<boolean> {
  try {
    const chunks: Uint8Array[] = [];
    let total = 0;
    for await (const chunk of await archives.read(digest, 0)) {
      total += chunk.length;
      if (total > bytes) return false;
      chunks.push(chunk);
    }
    decryptArchive(Buffer.concat(chunks), secret);
    return total === bytes;
  } catch (error) {
    if (isOrionError(error, 'FORBIDDEN') || isOrionError(error, 'NOT_FOUND')) return false;
    throw error;
  }
}
