// Decides which lost replicas stay when their node registers again and still runs them.
// B1. If it must be the only writer, such a replica stays only if its slot is free.
// B2. Any other stays unless its replacement works. Both then run until one of them serves (src/server/control/services/returns.ts).
// B3. If the two must not run side by side, the replacement stops at once. But an earlier revision yields to a later one that has
//     started, as in its rollout.
// B4. An app that does not work on its new node yet moves back, if all that serves there also runs here (Y4 of app.ts).
// B5. A replica that a scale-down has made surplus returns too. It stays while it is needed (src/server/control/services/excess.ts).

import type { Assignment, Service } from '../../../model/objects.ts';
import { appOf, nodeOfApp } from '../../../model/scheduling/app.ts';
import { isAskedFor } from '../../../model/scheduling/every-node.ts';
import { isBoundElsewhere, sharesData } from '../../../model/services/binding.ts';
import { isRecreated, runsAlone } from '../../../model/services/recreate.ts';
import { isHeld, isLive, isServing, isUnknown, isWorking } from '../../../model/services/replica.ts';
import { hasFailed } from '../../../model/services/rollout.ts';
import { isStopped } from '../../../model/services/updates.ts';
import type { Overlay } from '../overlay.ts';
import { moveAppBack } from './app.ts';
import { askToStop } from './assignment-stop.ts';
import { slotHolder } from './assignment.ts';
import { succeed } from './succession.ts';

/** B1. A replica of an older revision is wanted only while no other replica, of any revision, has its index. */
export function isWanted(overlay: Overlay, assignment: Assignment): boolean {
  const { spec } = assignment;
  const service = overlay.get('service', spec.service);
  if (service?.metadata.uid !== spec.serviceUid || !isAskedFor(service, spec)) return false;
  if (isBoundElsewhere(service, spec) && !isUnknown(assignment)) return false;
  const { service: name, serviceUid, index, revision } = spec;
  const isCurrent = revision === service.status.revision;
  const slot = { service: name, serviceUid, index, ...(isCurrent && { revision }) };
  return slotHolder(overlay, slot) === undefined;
}

/** Revives a lost replica that still runs, or deletes it, so that its agent stops it. */
export function readmit(overlay: Overlay, replica: Assignment): void {
  const service = contendingService(overlay, replica);
  if (service === undefined)
    return isWanted(overlay, replica) ? revive(overlay, replica) : overlay.delete(replica);
  const { revision } = replica.spec;
  const rivals = rivalsOf(overlay, service, replica);
  const isAlone = runsAlone(service);
  const wins = (rival: Assignment): boolean => {
    const { spec, status } = rival;
    const node = overlay.get('node', spec.node);
    if (spec.revision < revision) return isAlone && isServing(rival, node); // It is the fallback of a failed rollout.
    if (isWorking(rival, node)) return true;
    return isAlone && spec.revision > revision && status.startedAt !== undefined && !hasFailed(rival); // B3
  };
  if (rivals.some(wins)) return overlay.delete(replica);
  revive(overlay, replica);
  if (isAlone) for (const rival of rivals) askToStop(overlay, rival, 'replaced'); // B3
  else {
    const first = rivals.find(({ spec }) => spec.revision === revision && spec.replaces === undefined);
    if (first === undefined) return;
    const spec = { ...first.spec, replaces: replica.metadata.name, tentative: true } as const;
    overlay.put('assignment', { ...first, spec });
    succeed(overlay, { ...first, spec }); // B2
  }
}

/** The service of `replica`, if the replica may stay although it has been replaced (B1). */
function contendingService(overlay: Overlay, replica: Assignment): Service | undefined {
  const { spec } = replica;
  const service = overlay.get('service', spec.service);
  if (service?.metadata.uid !== spec.serviceUid) return undefined;
  if (!(isAskedFor(service, spec) || isSurplus(service, replica)) || isBoundElsewhere(service, spec))
    return undefined;
  const isOnlyWriter =
    sharesData(service, replica) ||
    [spec.workload, service.spec].some(
      ({ restart, volumes }) => restart === 'never' || volumes !== undefined,
    ) ||
    (spec.onIsolation ?? service.spec.onIsolation) === 'stop';
  return isOnlyWriter ? undefined : service;
}

/** Whether its service runs, but has been scaled down below its index (B5). */
const isSurplus = ({ spec, status }: Service, replica: Assignment): boolean =>
  !isStopped({ spec, status }) &&
  spec.everyNode !== true &&
  spec.replicas > 0 &&
  replica.spec.index >= spec.replicas;

/** The replicas that have taken its place. A held one of another revision waits for it. */
const rivalsOf = (overlay: Overlay, service: Service, { spec }: Assignment): readonly Assignment[] =>
  overlay
    .assignmentsOfService(spec.service)
    .filter((one) => isLive(one) && one.spec.serviceUid === spec.serviceUid)
    .filter((one) =>
      one.spec.revision === spec.revision
        ? one.spec.index === spec.index
        : !isHeld(one) && (one.spec.index === spec.index || isRecreated(service)),
    );

/** Its agent repeats all reports in a new session, so any next report counts. Until then it is only starting. */
function revive(overlay: Overlay, assignment: Assignment): void {
  const {
    reason: _reason,
    message: _message,
    ready: _ready,
    readySince: _since,
    ...status
  } = assignment.status;
  overlay.put('assignment', { ...assignment, status: { ...status, state: 'starting', sequence: 0 } });
}

const isSameSlot = ({ spec: a }: Assignment, { spec: b }: Assignment): boolean =>
  a.service === b.service && a.index === b.index;

/** Any replica of its service stands in for a surplus one. */
function standsInFor(overlay: Overlay, one: Assignment, other: Assignment): boolean {
  const service = overlay.get('service', other.spec.service);
  return service !== undefined && isSurplus(service, other)
    ? one.spec.service === other.spec.service
    : isSameSlot(one, other);
}

/** B4. `running`: the assignments that `node` still runs. */
export function returnApps(overlay: Overlay, node: string, running: ReadonlySet<string>): void {
  const returning = overlay
    .assignmentsOfNode(node)
    .filter(({ metadata, status }) => status.state === 'lost' && running.has(metadata.name));
  for (const name of new Set(returning.flatMap(({ spec }) => spec.workload.app ?? []))) {
    const app = appOf(name, overlay);
    if (nodeOfApp(app) === node) continue;
    const back = returning.filter(
      (one) =>
        app.members.some(({ spec }) => spec.app === one.spec.workload.app) &&
        contendingService(overlay, one) !== undefined,
    );
    const serving = app.replicas.filter((one) => isServing(one, overlay.get('node', one.spec.node)));
    const working = serving.filter((one) => isWorking(one, overlay.get('node', one.spec.node)));
    const gains = back.some((one) => !working.some((other) => standsInFor(overlay, other, one)));
    const loses = serving.some(
      (one) => !back.some((other) => isSameSlot(one, other) && other.spec.revision >= one.spec.revision),
    );
    if (gains && !loses) moveAppBack(overlay, app, node);
  }
}
