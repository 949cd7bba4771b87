// Names the hold on an app for `orion why`, the terminal UI and the dashboard: its kind, its step, and what it waits for.

import { unreachable } from '../../lib/assert.ts';
import {
  appNamed,
  type AppMember,
  type AppMembers,
  appNameOf,
  membersOf,
  serviceNameOfMember,
} from '../../model/apps.ts';
import { activeHold, type Hold, type OperationHold, scopeOfApp } from '../../model/holds/hold.ts';
import type { Assignment, Job, Node, Service, Volume } from '../../model/objects.ts';
import { conditionOf, progressingType } from '../../model/services/progress.ts';
import { isHeld, isReserving } from '../../model/services/replica.ts';
import { updateActivity } from '../../model/services/updates.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import type { World } from '../model/world.ts';

export interface ShownHold extends Pick<Hold, 'kind' | 'id' | 'step' | 'title'> {
  /** The step in words, such as `stopping the app`. */
  readonly activity: string;
  /** Absent if it only has its own work to do. */
  readonly waitsFor?: string;
}

interface HoldObjects {
  readonly nodes: Iterable<Node>;
  readonly assignments: Iterable<Assignment>;
  readonly volumes?: Iterable<Volume>;
}

const operationActivities: Readonly<Record<OperationHold['step'], string>> = {
  preparing: 'copying the data while the app runs',
  stopping: 'stopping the app',
  finishing: 'copying the last changes',
};

export function shownHoldOf(app: AppMembers, objects: HoldObjects): ShownHold | undefined {
  const scope = scopeOfApp(app, objects.volumes ?? []);
  const [hold, inner] = [activeHold(scope), activeHold({ ...scope, services: [] })];
  if (hold === undefined) return undefined;
  const { kind, id, step, title } = hold;
  const activity = 'run' in hold ? updateActivity(hold.run) : operationActivities[hold.step];
  const waitsFor = 'run' in hold && inner !== undefined ? inner.title : awaitedBy(hold, app, objects);
  return { kind, id, step, title, activity, ...(waitsFor !== undefined && { waitsFor }) };
}

export const shownHoldIn = (world: World, app: AppMembers): ShownHold | undefined =>
  shownHoldOf(app, {
    nodes: world.nodes.values(),
    assignments: world.assignments.values(),
    volumes: world.objects.Volume.values(),
  });

/** The hold on the app of a service or job. */
export function shownHoldOn(
  member: AppMember,
  objects: HoldObjects & { readonly services: readonly Service[]; readonly jobs: readonly Job[] },
): ShownHold | undefined {
  const app = appNamed(appNameOf(member), [...objects.services, ...objects.jobs]);
  return app && shownHoldOf(app, objects);
}

/** Such as `the update of the app shop is stopping the app, and waits for the end of db on pi-1`. */
export const holdText = ({ title, activity, waitsFor }: ShownHold): string =>
  `${title} is ${activity}${waitsFor === undefined ? '' : `, and waits for ${waitsFor}`}`;

function awaitedBy(hold: Hold, app: AppMembers, objects: HoldObjects): string | undefined {
  const names = new Set(membersOf(app).map(serviceNameOfMember));
  const replicas = [...objects.assignments].filter((one) => names.has(one.spec.service) && isReserving(one));
  const needed =
    'run' in hold
      ? [
          ...replicas.map(({ spec }) => spec.node),
          ...app.services.flatMap(({ status }) => status.volumes ?? []).map(({ node }) => node),
        ]
      : hold.nodes;
  const silent = [...objects.nodes].find(
    ({ metadata, status }) => needed.includes(metadata.name) && status.state !== 'ready',
  );
  if (silent !== undefined) return `${silent.metadata.name}, which does not respond`;
  switch (hold.phase) {
    case 'preparing':
    case 'changing':
      return undefined;
    case 'stopping': {
      const isUser = ({ spec: { workload } }: Assignment): boolean =>
        'run' in hold || workload.app !== undefined || mountsVolume(workload, hold.volume.metadata.name);
      const left = replicas.find((one) => !isHeld(one) && isUser(one));
      return left && `the end of ${left.spec.service} on ${left.spec.node}`;
    }
    case 'starting': {
      const late = app.services.filter(
        (one) => one.spec.stopped !== true && conditionOf(one, progressingType)?.reason !== 'Complete',
      );
      return late.length === 0
        ? undefined
        : `${late.map(({ metadata }) => metadata.name).join(', ')} to become ready`;
    }
    default:
      return unreachable(hold.phase);
  }
}
