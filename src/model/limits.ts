// Bounds of manifests and objects, each named with its unit.

import { assert } from '../lib/assert.ts';
import { KiB, MiB, limits } from '../lib/limits.ts';

export const modelLimits = {
  /** All secrets of one replica, sealed. */
  replicaSecretsBytesMax: 384 * KiB,
  /** Terms in one selector. */
  selectorTermsMax: 32,
  /** Devices that a node lists. A list of this length may be incomplete. */
  devicesMax: 512,
  /** Manifests in one request. */
  manifestDocumentsMax: 100,
  /** Values in one YAML text, with aliases expanded. */
  documentPartsMax: 400_000,
  /** Every node stores the error pages of all routes. */
  errorPageCharsMax: 16 * KiB,
  /** What one replica runs, with all settings that it uses, as JSON. */
  workloadBytesMax: 1 * MiB,
  /** All workloads of one node, as JSON. They must fit into one message to its agent. */
  agentSetBytesMax: 15 * MiB,
  /** Characters kept of the failure for which a node is avoided. */
  avoidedFailureChars: 256,
  /** Services and jobs of one app. They are applied in one entry, share a /22, and the record of their version has at most 512 KiB. */
  appMembersMax: 250,
  /** Actions of one hook of a service. */
  hookActionsMax: 16,
} as const;

assert(limits.settingBytesMax < modelLimits.workloadBytesMax, 'a replica can use the largest setting');
assert(modelLimits.workloadBytesMax < limits.commandBytesMax, 'a row is no larger than a command');
assert(
  modelLimits.agentSetBytesMax < limits.agentQueueBytesMax,
  'an agent can be told all that its node runs',
);
