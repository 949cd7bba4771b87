// Units: the services and jobs that leave a node together, because of `together` or a volume. An app has one or more, and apps that
// share a volume or a namespace share a unit.

import { appNameOf } from '../../../model/apps.ts';
import { asService, jobNameOf } from '../../../model/jobs/jobs.ts';
import type { Assignment, Service, Volume } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { type App, isJobMember, pinsOf, placedMembersOf } from '../../../model/scheduling/app.ts';
import { isEnded, isLive, isUnknown } from '../../../model/services/replica.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { usersOf } from '../../../model/volumes/operations.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';

export interface Unit extends App {
  /** Also those that have not been created yet. */
  readonly volumes: readonly Volume[];
}

/** All services, and all jobs in the form of services. */
export const membersIn = (view: View): readonly Service[] => [
  ...view.services.values(),
  ...Array.from(view.table('job').values(), asService),
];

export function unitOf(first: Service, view: View): Unit {
  const members = new Map<string, Service>();
  const volumes = new Map<string, Volume>();
  const add = (found: readonly Service[]): void => {
    for (const one of found) if (!members.has(one.metadata.name)) members.set(one.metadata.name, one);
  };
  add(first.spec.app === undefined ? [first] : placedMembersOf(first.spec.app, view));
  for (const { spec } of members.values()) {
    for (const name of volumeNamesOf(spec)) {
      const volume = view.table('volume').get(name);
      if (volume === undefined || volumes.has(name)) continue;
      volumes.set(name, volume);
      add(usersOf([volume], rowsOf(view)));
    }
  }
  return {
    name: first.spec.app ?? '',
    members: [...members.values()],
    replicas: [...members.keys()].flatMap((name) => view.assignmentsOfService(name)),
    volumes: [...volumes.values()],
  };
}

/** The app of a service, or of a job in the form of one. */
export const appOfMember = ({ metadata }: Service): string =>
  appNameOf({ metadata: { ...metadata, name: jobNameOf(metadata.name) ?? metadata.name } });

export const currentRevisionOf = ({ metadata, status }: Service, view: View): RevisionRow | undefined =>
  view
    .revisionsOf(metadata.name)
    .find((row) => row.serviceUid === metadata.uid && row.revision === status.revision);

export const replicasOf = ({ metadata }: Service, { replicas }: Unit): readonly Assignment[] =>
  replicas.filter(({ spec }) => spec.service === metadata.name);

export const isRunning = (replica: Assignment): boolean => isLive(replica) && !isEnded(replica);

/** Whether it should have a replica now. */
export const isWanted = (member: Service): boolean =>
  !isJobMember(member) &&
  member.spec.stopped !== true &&
  (member.spec.replicas > 0 || member.spec.everyNode === true);

/** The nodes that have its replicas or its data. The run of a job does not count: it is retried by the rules of its job. */
export function nodesOf(unit: Unit): readonly string[] {
  const running = unit.members
    .filter((member) => !isJobMember(member))
    .flatMap((member) => replicasOf(member, unit).filter((one) => isRunning(one) || isUnknown(one)));
  return [...new Set([...pinsOf(unit).map(({ node }) => node), ...running.map(({ spec }) => spec.node)])];
}

const withoutStop = ({ spec: { stopped: _stopped, ...spec }, ...rest }: Service): Service => ({
  ...rest,
  spec,
});

/** Treats a unit that is stopped as a whole as if it ran. A single stopped member stays stopped, so the scheduler ignores it. */
export function asStarted(unit: Unit): Unit {
  const services = unit.members.filter((member) => !isJobMember(member));
  if (services.some(({ spec }) => spec.stopped !== true)) return unit;
  return { ...unit, members: unit.members.map(withoutStop) };
}
