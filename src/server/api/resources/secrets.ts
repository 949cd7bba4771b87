// Routes for secrets. Their values are not part of their objects, so no response of these contains them.

import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { randomSecret } from '../../../lib/random-secret.ts';
import type { Manifest } from '../../../model/command.ts';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import type { SealedSecret } from '../../../model/security/security.ts';
import { type SecretBody, secretBodySchema, secretBytesOf } from '../../../protocol/api/secrets.ts';
import type { View } from '../../state/view.ts';
import type { Registrar } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { invalid } from '../request.ts';
import { deletion, replacement } from '../spec/object-writes.ts';
import type { Spec } from '../spec/route.ts';
import { handleDeletion } from './writing.ts';

export const secretSpec = {
  put: replacement('Secret', 'SecretBody', {
    linked: true,
    summary: 'Set a secret',
    description: 'The value cannot be read back. The replicas of services that use it are replaced.',
  }),
  delete: deletion('Secret', { linked: true, summary: 'Delete a secret that no service uses' }),
} as const satisfies Spec;

export const secretRoutes: readonly Handler[] = [
  handleDeletion(secretSpec.delete, 'secret.delete'),

  handle(secretSpec.put, async ({ context, params: { name }, readPreconditions, readFields, write }) => {
    const fields = await readFields();
    if (!namePattern.test(name)) throw invalid([{ path: 'metadata.name', message: nameRule }]);
    const body = parseFields(secretBodySchema, fields);
    const preconditions = readPreconditions();
    const sealed = sealedIn(name, body, context.registrar);
    const bytes = secretBytesOf(sealed.data);
    return write({
      kind: 'secret.put',
      sealed,
      bytes,
      ...(body.staged === true && { staged: true }),
      ...preconditions,
    });
  }),
];

/**
 * A sealed random value for each secret in `spec.secrets`, also for those that exist: only apply can decide that. Throws CONFLICT in
 * an insecure cluster.
 */
export function candidatesFor(
  view: Pick<View, 'security'>,
  registrar: Pick<Registrar, 'sealSecret'>,
  manifests: readonly Manifest[],
): { readonly candidates?: readonly SealedSecret[] } {
  const listed = manifests.flatMap(({ sections }) => sections?.secrets ?? []);
  if (listed.length === 0) return {};
  if (listed.length > limits.generatedSecretsMax) {
    throw new OrionError(
      'TOO_LARGE',
      `One request generates at most ${limits.generatedSecretsMax} secrets: split it.`,
    );
  }
  if (view.security.cluster === undefined) {
    const message =
      'The manifest has spec.secrets, and only a secure cluster stores secrets: run `orion cluster lock`, or use a setting and ${settings.NAME} instead.';
    throw new OrionError('CONFLICT', message);
  }
  return { candidates: listed.map((one) => registrar.sealSecret(one.name, Buffer.from(randomSecret(one)))) };
}

/** Throws INVALID or TOO_LARGE. */
function sealedIn(
  name: string,
  { data, sealed }: SecretBody,
  registrar: Pick<Registrar, 'sealSecret'>,
): SealedSecret {
  if ((data === undefined) === (sealed === undefined)) {
    throw invalid([{ path: '', message: 'exactly one of data and sealed is required' }]);
  }
  if (sealed !== undefined) return { name, ...sealed };
  const secret = Buffer.from(data ?? '');
  if (secret.length > limits.secretBytesMax) {
    const message = `The data has ${secret.length} bytes, and a secret holds at most ${limits.secretBytesMax}.`;
    throw new OrionError('TOO_LARGE', message);
  }
  return registrar.sealSecret(name, secret);
}
