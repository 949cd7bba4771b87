// Bounds of manifests and objects, each named with its unit.

import { assert } from '../lib/assert.ts';
import { KiB, MiB, limits } from '../lib/limits.ts';

export const modelLimits = {
  /** All secrets of one replica, sealed. */
  replicaSecretsBytesMax: 384 * KiB,
  /** Terms in one selector. */
  selectorTermsMax: 32,
  /** Manifests in one request. */
  manifestDocumentsMax: 100,
  /** Values within one YAML document, each alias counted as what it stands for. */
  documentPartsMax: 400_000,
  /** What every node keeps of each route. */
  errorPageCharsMax: 16 * KiB,
  /** What one replica runs, with all settings that it uses, as JSON. */
  workloadBytesMax: 1 * MiB,
  /** All that one node is to run, as JSON: no more is placed there than one message tells its agent. */
  agentSetBytesMax: 15 * MiB,
  /** Kept of the failure on such a node, in characters. */
  avoidedFailureChars: 256,
  /** Actions of one hook of a service. */
  hookActionsMax: 16,
} as const;

assert(limits.settingBytesMax < modelLimits.workloadBytesMax, 'a replica can use the largest setting');
assert(modelLimits.workloadBytesMax < limits.commandBytesMax, 'a row is no larger than a command');
assert(
  modelLimits.agentSetBytesMax < limits.agentQueueBytesMax,
  'an agent can be told all that its node runs',
);
