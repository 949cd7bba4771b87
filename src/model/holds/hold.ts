// A hold is a procedure that stops an app, changes its data or images, and starts it again: an update, an
// undo, or the move, restore or import of a volume. It acts as a lock on the app. It is never stored: callers
// derive it from the rows of services and volumes with `holdsOn`, and admission.ts says what may happen
// meanwhile. Loads without zod.

import { type AppMembers, appNameOf, volumesOfApp } from '../apps.ts';
import type { Service, Volume } from '../objects.ts';
import type { UpdateRun } from '../services/update-schema.ts';
import { activeUpdate } from '../services/updates.ts';
import { isInConversionOf } from '../volumes/conversion.ts';
import type { VolumeOperation } from '../volumes/status-schema.ts';

/** The steps that all holds have in common. The app still runs in `preparing`, and is suspended in the next two. */
export type Phase = 'preparing' | 'stopping' | 'changing' | 'starting';

interface HoldBase {
  readonly id: string;
  readonly phase: Phase;
  /** Such as `the move of the volume data`. */
  readonly title: string;
}

/** `undo` is a user's undo with data, or the rollback of a failed update. */
export interface UpdateHold extends HoldBase {
  readonly kind: 'update' | 'undo';
  readonly step: UpdateRun['step'];
  readonly run: UpdateRun;
}

/** An operation on volumes. Protecting an app counts as an import. */
export interface OperationHold extends HoldBase {
  readonly kind: VolumeOperation['kind'];
  readonly step: VolumeOperation['step'];
  readonly volume: Volume;
  /** The nodes without which it cannot go on. */
  readonly nodes: readonly string[];
}

export type Hold = UpdateHold | OperationHold;

/** The rows in which the holds on an app, or on a group of volumes (scope.ts), are recorded. */
export interface HoldScope {
  readonly services: readonly Service[];
  readonly volumes: readonly Volume[];
}

const phases: Readonly<Record<Hold['step'], Phase>> = {
  preparing: 'preparing',
  stopping: 'stopping',
  keeping: 'changing',
  restoring: 'changing',
  finishing: 'changing',
  starting: 'starting',
};

export function holdOfService(service: Service): UpdateHold | undefined {
  const run = activeUpdate(service);
  if (run === undefined) return undefined;
  const { id, step } = run;
  const kind = run.isUndo === true ? 'undo' : 'update';
  return { kind, id, step, phase: phases[step], title: `the ${kind} of the app ${appNameOf(service)}`, run };
}

export function holdOfVolume(volume: Volume): OperationHold | undefined {
  const { operation, node } = volume.status;
  if (operation === undefined) return undefined;
  const { kind, id, step, to } = operation;
  const title = `the ${kind} of the volume ${volume.metadata.name}`;
  const nodes = kind === 'move' && node !== undefined ? [node, to] : [to];
  return { kind, id, step, phase: phases[step], title, volume, nodes };
}

/** Whether the hold keeps the app from running now. */
export const isSuspending = (hold: Hold | undefined): boolean =>
  hold?.phase === 'stopping' || hold?.phase === 'changing';

/** Each hold once, with updates first. There can be several, such as an undo and the restore that it has begun. */
export function holdsOn({ services, volumes }: HoldScope): readonly Hold[] {
  const holds = new Map<string, Hold>();
  for (const hold of [...services.map(holdOfService), ...volumes.map(holdOfVolume)])
    if (hold !== undefined && !holds.has(hold.id)) holds.set(hold.id, hold);
  return [...holds.values()];
}

/** The hold that users are shown. */
export const activeHold = (scope: HoldScope): Hold | undefined => holdsOn(scope)[0];

/**
 * The services and volumes of the app, including volumes that it will mount once it is protected. `volumes`:
 * all those of the cluster.
 */
export function scopeOfApp(app: AppMembers, volumes: Iterable<Volume>): HoldScope {
  const mounted = new Set(volumesOfApp(app));
  return {
    services: app.services,
    volumes: [...volumes].filter((one) => mounted.has(one.metadata.name) || isInConversionOf(app.name, one)),
  };
}
