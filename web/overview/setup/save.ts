// Saves a channel or a backup target and its secrets in one write, so a failure leaves no secret behind.

import { isOrionError } from '../../../src/lib/errors.ts';
import { namePattern, nameRule } from '../../../src/model/names.ts';
import { setupOwner } from '../../../src/model/volumes/target-logins.ts';
import { store } from '../../live/store.ts';
import { client } from '../../session/session.ts';

const sections = { Channel: 'channels', BackupTarget: 'backupTargets' } as const;

/** Leaves space for the suffixes of its secrets. */
export const nameCharsMax = 40;

const manifestText = (name: string, spec: object): string =>
  JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec });

/** As `save`, for a name that must be free. */
export const create: typeof save = async (kind, entry, secrets) => {
  if (!namePattern.test(entry.name)) throw new Error(`Name: ${nameRule}.`);
  if (store.world.objects[kind].has(entry.name))
    throw new Error(`"${entry.name}" already exists: choose another name.`);
  await save(kind, entry, secrets);
};

/** `secrets`: values by name. */
export async function save(
  kind: keyof typeof sections,
  entry: { readonly name: string } & Readonly<Record<string, unknown>>,
  secrets: Readonly<Record<string, string>>,
): Promise<void> {
  const values = Object.entries(secrets).map(([name, data]) => ({ kind: 'secret' as const, name, data }));
  try {
    await client.deploy({ manifests: manifestText(setupOwner, { [sections[kind]]: [entry] }), values });
  } catch (error) {
    if (!isOrionError(error) || error.issues.length === 0) throw error;
    // The user never sees the manifest, so a path in it would not help.
    const problems = error.issues.map(({ path, message }) => `${path.split('.').at(-1)}: ${message}`);
    throw new Error(problems.join('; '), { cause: error });
  }
}
