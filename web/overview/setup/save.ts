// Saves a channel or a backup target and its secrets in one write, so a failure leaves no secret behind.
// No secret is replaced: an old one may be the key to backups, or have other users.

import { fieldError } from '../../../src/importing/form/fields.ts';
import { freeName, namePattern, nameRule } from '../../../src/model/names.ts';
import { setupOwner } from '../../../src/model/volumes/target-logins.ts';
import { store } from '../../live/store.ts';
import { client } from '../../session/session.ts';

const sections = { Channel: 'channels', BackupTarget: 'backupTargets' } as const;

type Kind = keyof typeof sections;

/** Stores a value as a new secret, and returns the name of that. */
export type AddSecret = (suffix: string, value: string) => string;

/** Leaves space for the suffixes of its secrets. */
export const nameCharsMax = 40;

export function assertFree(kind: Kind, name: string): void {
  if (!namePattern.test(name)) throw fieldError('Name', nameRule);
  if (store.world.objects[kind].has(name)) throw fieldError('Name', 'exists already, so choose another one');
}

/** An object that exists stays with its manifest. */
export async function save(
  kind: Kind,
  name: string,
  specOf: (addSecret: AddSecret) => object,
): Promise<void> {
  const { objects } = store.world;
  const taken = [...objects.Secret.keys()];
  const values: { readonly kind: 'secret'; readonly name: string; readonly data: string }[] = [];
  const spec = specOf((suffix, data) => {
    const secret = freeName(`${name.slice(0, nameCharsMax)}-${suffix}`, taken);
    values.push({ kind: 'secret', name: secret, data });
    return secret;
  });
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: objects[kind].get(name)?.metadata.owner ?? setupOwner },
    spec: { [sections[kind]]: [{ name, ...spec }] },
  };
  await client.deploy({ manifests: JSON.stringify(manifest), values });
}
