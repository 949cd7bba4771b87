// `spec.secrets` of a manifest: secrets that the cluster generates once.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { namedList } from '../../model/manifest/values.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { randomRecipeSchema } from '../../model/security/random-schema.ts';

const secretsSchema = namedList(
  z.strictObject({
    name: nameSchema.describe('Name of the secret, as in `${secrets.NAME}`.'),
    ...randomRecipeSchema.shape,
  }),
  limits.generatedSecretsMax,
).describe('Secrets to generate if they do not exist. Apply never changes or prunes a secret.');

export const generatedSecretModel = {
  commands: commandSet<never>({}),
  sections: { secrets: { kind: 'Secret' as const, schema: secretsSchema } },
} satisfies FeatureModel;
