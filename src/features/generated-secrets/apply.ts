// Stores generated secrets. Apply has no randomness, so the peer that takes the request seals a candidate for each listed secret.
//
// G1. A candidate is stored only if no secret has its name. Of two concurrent requests, the first in the log wins.
// G2. No apply changes or prunes a secret: a database may have been initialised with it.

import { present } from '../../lib/assert.ts';
import type { ObjectChange } from '../../model/command.ts';
import { secretBytesOf } from '../../protocol/api/secrets.ts';
import { unopenable } from '../../server/state/apply/secret.ts';
import { refused } from '../../server/state/apply/validate.ts';
import type { FeatureState, SectionApplier } from '../../server/state/feature.ts';
import { stateLimits } from '../../server/state/limits.ts';

const generateSecrets: SectionApplier = (overlay, { manifests, candidates = [] }) => {
  const changes = new Map<string, ObjectChange>();
  let count = overlay.sizeBefore('secret');
  for (const { owner, sections } of manifests) {
    for (const { name, ...generated } of sections?.secrets ?? []) {
      if (overlay.get('secret', name) !== undefined) {
        if (!changes.has(name)) changes.set(name, { kind: 'Secret', name, action: 'unchanged' }); // G1
        continue;
      }
      const sealed = present(
        candidates.find((one) => one.name === name),
        'each listed secret has a candidate',
      );
      const unopened = unopenable(overlay, sealed);
      if (unopened !== undefined) return unopened;
      count += 1;
      if (count > stateLimits.secretsMax)
        return refused('CONFLICT', ['too-many-secrets', stateLimits.secretsMax]);
      overlay.put('secret', {
        kind: 'Secret',
        metadata: overlay.metadata({ name, labels: {}, owner }),
        spec: { version: sealed.version, bytes: secretBytesOf(sealed.data), generated },
        status: {},
      });
      overlay.security.put({ kind: 'SealedSecret', ...sealed });
      changes.set(name, { kind: 'Secret', name, action: 'created' });
    }
  }
  return { kind: 'applied', changes: [...changes.values()] };
};

export const generatedSecretState = {
  appliers: {},
  sections: { secrets: generateSecrets },
} satisfies FeatureState<never>;
