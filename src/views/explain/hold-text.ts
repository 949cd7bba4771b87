// Names the hold on an app for `orion why`, the terminal UI and the dashboard: its kind, its step, what it waits for, and its time limit.

import { unreachable } from '../../lib/assert.ts';
import {
  appNamed,
  type AppMember,
  type AppMembers,
  appNameOf,
  membersOf,
  serviceNameOfMember,
} from '../../model/apps.ts';
import { type Deadline, deadlineOf } from '../../model/holds/deadline.ts';
import {
  activeHold,
  type Hold,
  type HoldScope,
  type OperationHold,
  scopeOfApp,
} from '../../model/holds/hold.ts';
import type { Assignment, Job, Node, Service, Volume } from '../../model/objects.ts';
import { conditionOf, progressingType } from '../../model/services/progress.ts';
import { isHeld, isReserving } from '../../model/services/replica.ts';
import { updateActivity } from '../../model/services/updates.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import { secondsText } from '../../model/volumes/ages.ts';
import type { World } from '../model/world.ts';

export interface ShownHold extends Pick<Hold, 'kind' | 'id' | 'step' | 'title'> {
  /** The step in words, such as `stopping the app`. */
  readonly activity: string;
  /** Absent if it only has its own work to do. */
  readonly waitsFor?: string;
  /** Of the step, or of the restore for which an undo waits. */
  readonly deadline: Deadline;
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

function activityOf(hold: Hold, { volumes }: HoldScope): string {
  if ('run' in hold) return updateActivity(hold.run);
  if (hold.kind !== 'restore' || hold.step !== 'preparing') return operationActivities[hold.step];
  const hasVersion = volumes.some(({ status }) => status.operation?.version !== undefined);
  return hasVersion ? 'fetching the data and its images' : 'fetching the data';
}

export function shownHoldOf(app: AppMembers, objects: HoldObjects): ShownHold | undefined {
  const scope = scopeOfApp(app, objects.volumes ?? []);
  const [hold, inner] = [activeHold(scope), activeHold({ ...scope, services: [] })];
  if (hold === undefined) return undefined;
  const { kind, id, step, title } = hold;
  const activity = activityOf(hold, scope);
  const deadline = deadlineOf(hold.step === 'restoring' ? (inner ?? hold) : hold, app);
  const waitsFor = 'run' in hold && inner !== undefined ? inner.title : awaitedBy(hold, app, objects);
  return { kind, id, step, title, activity, deadline, ...(waitsFor !== undefined && { waitsFor }) };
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

/** Such as `the update of the app shop is stopping the app, and waits for db to stop on pi-1`. */
export const holdText = ({ title, activity, waitsFor }: ShownHold): string =>
  `${title} is ${activity}${waitsFor === undefined ? '' : `, and waits for ${waitsFor}`}`;

/** Such as `it gives up after 10 min without progress`. Undefined if the step has no time limit of its own. */
function deadlineText({ deadline: { totalMs, silenceMs } }: ShownHold): string | undefined {
  const limits = [
    ...(silenceMs === undefined ? [] : [`${secondsText(silenceMs / 1_000)} without progress`]),
    ...(totalMs === undefined ? [] : [`${secondsText(totalMs / 1_000)} in this step`]),
  ];
  return limits.length === 0 ? undefined : `it gives up after ${limits.join(', or ')}`;
}

/** `holdText`, followed by the time limit. */
export const holdTextWithDeadline = (hold: ShownHold): string =>
  [holdText(hold), deadlineText(hold) ?? []].flat().join('; ');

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
      return left && `${left.spec.service} to stop on ${left.spec.node}`;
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
