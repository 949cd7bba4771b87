// Finds the reasons why an update must not stop its app, or must end early. Apply and the controller share
// it. Pure.

import { type AppMembers, appNameOf } from '../../../model/apps.ts';
import type { Service } from '../../../model/objects.ts';
import { freeCapacityOf, misfitWhileHeld } from '../../../model/scheduling/fit.ts';
import { withoutAppPaths } from '../../../model/scheduling/paths.ts';
import { dependenciesOf } from '../../../model/services/dependencies.ts';
import { conditionOf } from '../../../model/services/progress.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import type { Rows } from '../../../server/state/rows.ts';
import { changedMessage, wasChanged } from './facts.ts';

/**
 * Why the update of the app has been preempted, if it has. The step `restoring` always continues, because
 * restored data needs the earlier images.
 */
export function interruptionReason(app: AppMembers): string | undefined {
  const run = app.services.map(activeUpdate).find(Boolean);
  if (run === undefined || run.step === 'restoring') return undefined;
  return run.interruption ?? (wasChanged(app) ? changedMessage : undefined);
}

/** Why a service that runs now could not start again if it were stopped. A cordon is no reason. */
export function obstacleToResume(rows: Rows, { services }: AppMembers): string | undefined {
  for (const service of services) {
    const { name } = service.metadata;
    const replicas = rows.assignmentsOfService(name).filter(isActiveReplica);
    if (service.spec.stopped === true || replicas.length === 0) continue;
    const asking = { ...service, spec: withoutAppPaths(service.spec, services) };
    const [obstacle] = [
      missingDependency(rows, service) ?? [],
      ...[...new Set(replicas.map(({ spec }) => spec.node))].map(
        (node) => misfitOn(rows, asking, node) ?? [],
      ),
    ].flat();
    if (obstacle !== undefined) return `${name} could not start again, because ${obstacle}`;
  }
  return undefined;
}

function missingDependency(rows: Rows, service: Service): string | undefined {
  for (const { name } of dependenciesOf(service.spec)) {
    const dependency = rows.get('service', name);
    if (dependency === undefined) return `its dependency ${name} does not exist`;
    if (dependency.spec.stopped === true)
      return `its dependency ${name} is stopped: run \`orion start ${name}\``;
    if (
      appNameOf(dependency) !== appNameOf(service) &&
      conditionOf(dependency, 'Available')?.status !== 'True'
    )
      return `its dependency ${name} is not available: see \`orion why ${name}\``;
  }
  return undefined;
}

/**
 * Why the service no longer fits on the node. A node that has lost contact passes: it may be back in time,
 * and otherwise the step `stopping` fails.
 */
function misfitOn(rows: Rows, service: Service, name: string): string | undefined {
  const found = rows.get('node', name);
  if (found?.status.state !== 'ready') return undefined;
  const node = { ...found, spec: { ...found.spec, schedulable: true } };
  const others = rows.assignmentsOfNode(name).filter(({ spec }) => spec.service !== service.metadata.name);
  const free = freeCapacityOf(node, others);
  const filter = misfitWhileHeld(service, node, free);
  return filter && `${name} no longer takes it (${filter.name}: ${filter.detail(service, node, free)})`;
}
