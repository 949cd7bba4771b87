// The variables of a replica that its build gets. They are part of the key of the build (versions.ts), so they leave out
// what differs between replicas of one service, or between runs of one job. A build never gets secrets or ports, nor the
// paths of volumes: it runs before they are verified.

import { volumeVariablePrefix } from '../../src/model/services/volumes.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { urlVariablesOf } from '../network/url-variables.ts';

const ofOneReplica = new Set([
  'ORION_REPLICA_ID',
  'ORION_REPLICA_INDEX',
  'ORION_FENCE',
  'ORION_RUN_NAME',
  'ORION_ATTEMPT',
  'ORION_TASKS',
  'ORION_TICK',
]);

/** Whether the build of a revision gets this variable. */
export const isShared = (name: string): boolean =>
  !ofOneReplica.has(name) && !name.startsWith(volumeVariablePrefix);

/** The variables that the cluster sets, sorted by name. The others are the same for all builds on a node. */
export function buildVariablesOf(assigned: Assigned): readonly (readonly [string, string])[] {
  const { service, workload } = assigned;
  const secrets = workload.usedSecrets?.env ?? {};
  const variables = {
    ...workload.env,
    ...urlVariablesOf(assigned),
    ORION_SERVICE_NAME: service,
  };
  return Object.entries(variables)
    .filter(([name]) => isShared(name) && !Object.hasOwn(secrets, name))
    .sort(([a], [b]) => (a < b ? -1 : 1));
}
