// Takes the keys of mounted files out of manifests before they enter the log (M2, M3 of src/model/services/mounted-files.ts).

import { randomHex } from '../../../lib/hash.ts';
import type { Manifest } from '../../../model/command.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { mapMountedArchives, type Mounter, mountersIn } from '../../../model/manifest/mounted-archives.ts';
import { fileKeySecret } from '../../../model/security/own-secrets.ts';
import { fileKeyUse, type SecretUse } from '../../../model/security/secret-uses.ts';
import type { SealedSecret } from '../../../model/security/security.ts';
import type { MountedArchive } from '../../../model/services/mounted-files-schema.ts';
import { mountedArchivesOf } from '../../../model/services/mounted-files.ts';
import { haveSameContent } from '../../../platform/pki/file-keys.ts';
import type { Archives } from '../../../protocol/api/archives.ts';
import type { View } from '../../state/view.ts';
import type { Registrar } from '../context.ts';

interface KeyHost {
  readonly view: View;
  readonly registrar: Pick<Registrar, 'sealSecret'>;
  readonly openSecret: (use: SecretUse) => string | undefined;
  readonly archives: Pick<Archives, 'sort'>;
  /** Resolves once `view` has all earlier writes. */
  readonly catchUp: () => Promise<unknown>;
}

/** The manifests with `key` in place of each `secret`, and the new keys. Throws CONFLICT in an insecure cluster, or BUSY. */
export async function sealFileKeys(
  manifests: readonly Manifest[],
  { view, registrar, openSecret, archives, catchUp }: KeyHost,
): Promise<{ readonly manifests: readonly Manifest[]; readonly fileKeys?: readonly SealedSecret[] }> {
  const asked = manifests.flatMap(programsIn).flatMap(({ spec }) => mountedArchivesOf(spec));
  if (asked.every(({ secret }) => secret === undefined)) return { manifests };
  await catchUp();

  const storedOf = ({ table, name }: Mounter): readonly MountedArchive[] =>
    mountedArchivesOf<MountedArchive>(view.table(table).get(name)?.spec ?? {});
  const current = manifests.flatMap(mountersIn).flatMap(storedOf);
  // An archive that all peers have lost is replaced by the new one.
  const lost = new Set((await archives.sort(current)).lost.map(({ digest }) => digest));
  const secrets = new Map(
    current.flatMap(({ digest, key }) =>
      key === undefined || lost.has(digest) ? [] : [[key, openSecret(fileKeyUse(key))] as const],
    ),
  );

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
    const stored = storedOf(mounter).find(({ key = '' }) => haveSameContent(secrets.get(key) ?? '', secret));
    return stored ?? { digest, bytes, key: keyFor(secret) };
  });
  return { manifests: sealed, ...(fileKeys.length > 0 && { fileKeys }) };
}
