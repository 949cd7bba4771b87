// The trials that a planned move needs (src/model/services/trials.ts). Apply and the controllers share it, so that they agree.

import { agentSupports } from '../../model/capabilities.ts';
import type { NewReplica } from '../../model/command.ts';
import { hasOwnFiles } from '../../model/manifest/workload-rules.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { isJobMember } from '../../model/scheduling/app.ts';
import { isAskedFor } from '../../model/scheduling/every-node.ts';
import { freeCapacityOf, misfitWhileHeld } from '../../model/scheduling/fit.ts';
import { withoutAppPaths } from '../../model/scheduling/paths.ts';
import { needsTrial } from '../../model/services/trials.ts';
import { lastGoodOf } from './last-good.ts';
import type { Rows } from './rows.ts';

/** `service` at the revision with which a missing replica starts. */
export function versionToStart(service: Service, rows: Rows): Service {
  const { fallback } = service.status;
  if (fallback === undefined || fallback.hasNewerData === true) return service;
  return lastGoodOf(service, rows)?.service ?? service;
}

/** The trial that prepares `node` for one of the `leaving` replicas of `service`. Undefined if none runs, or nothing can be prepared. */
export function trialFor(
  service: Service,
  { node: name, leaving }: { readonly node: string; readonly leaving: readonly Assignment[] },
  rows: Rows,
): NewReplica | undefined {
  const node = rows.get('node', name);
  if (node === undefined || !agentSupports(node, 'level3') || isJobMember(service)) return undefined;
  const running = leaving
    .filter(({ spec }) => spec.serviceUid === service.metadata.uid && isAskedFor(service, spec))
    .find((one) => needsTrial(one) && one.spec.node !== name);
  const { spec, status } = versionToStart(service, rows);
  if (running === undefined || spec.restart === 'never') return undefined;
  if (!hasOwnFiles(spec) && spec.namedFiles === undefined) return undefined;
  const members = spec.app === undefined ? [] : rows.membersOf(spec.app);
  const asking = { ...service, spec: withoutAppPaths(spec, members) };
  if (misfitWhileHeld(asking, node, freeCapacityOf(node, rows.assignmentsOfNode(name))) !== undefined)
    return undefined;
  const fallback = status.revision === service.status.revision ? {} : { fallback: status.revision };
  return { index: running.spec.index, node: name, held: true, trial: 'planned', ...fallback };
}
