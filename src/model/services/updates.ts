// Reads `status.update` of services, for apply, the controllers and the clients. Loads without zod.

import { appNameOf } from '../apps.ts';
import type { Service } from '../objects.ts';
import { parseImageName } from './image-name.ts';
import type { UpdateRun } from './update-schema.ts';

/** The update or undo in which the service takes part. */
export const activeUpdate = ({ status }: Pick<Service, 'status'>): UpdateRun | undefined =>
  status.update?.run;

/** Whether an update has stopped its app, and has not ended yet. */
export const isHeldByUpdate = (service: Pick<Service, 'status'>): boolean =>
  (activeUpdate(service)?.step ?? 'preparing') !== 'preparing';

/** Whether an update has stopped it, and has yet to start it again. */
export const awaitsUpdate = (service: Pick<Service, 'status'>): boolean =>
  isHeldByUpdate(service) && activeUpdate(service)?.step !== 'starting';

/** Whether it must have no replicas now: a user has stopped it, or an update has suspended its app. */
export const isStopped = (service: Pick<Service, 'spec' | 'status'>): boolean =>
  service.spec.stopped === true || awaitsUpdate(service);

/** The parts of NAME:TAG@DIGEST. */
export function partsOfImage(exact: string): Readonly<Record<'name' | 'tag' | 'digest', string>> {
  const [tagged = '', digest = ''] = exact.split('@');
  const { name, version } = parseImageName(tagged);
  return { name, tag: version, digest };
}

/** NAME:TAG@DIGEST, with the digest shortened as Docker does. */
export const shortImage = (exact: string): string => exact.replace(/@sha\d+:(\w{12})\w*$/, '@$1');

export interface ListedUpdate {
  readonly service: string;
  readonly app: string;
  /** The image that runs, as NAME:TAG@DIGEST. */
  readonly current: string;
  /** The newer image, in the same form. */
  readonly available: string;
  /** Why it is not applied automatically, or cannot be applied. */
  readonly note?: string | undefined;
  /** A URL. */
  readonly releaseNotes?: string | undefined;
}

export function listUpdates(services: Iterable<Service>): readonly ListedUpdate[] {
  return [...services].flatMap((one): ListedUpdate | [] => {
    const { available, rejected } = one.status.update ?? {};
    if (available === undefined || one.spec.update?.mode === 'off') return [];
    const { current, image, obstacle, releaseNotes } = available;
    const note = rejected === image ? 'it has failed its trial' : obstacle;
    return { service: one.metadata.name, app: appNameOf(one), current, available: image, note, releaseNotes };
  });
}

const activities: Readonly<Record<UpdateRun['step'], string>> = {
  preparing: 'fetching the new images, and trying them on a copy of the data',
  stopping: 'stopping the app',
  keeping: 'keeping its data',
  restoring: 'restoring its data',
  starting: 'starting the new images',
};

/** Describes the current step for a user. */
export function updateActivity({ step, skipsTrial, isUndo }: UpdateRun): string {
  if (step === 'preparing' && isUndo === true) return 'fetching the earlier images';
  if (step === 'preparing' && skipsTrial === true) return 'fetching the new images';
  return step === 'starting' && isUndo === true ? 'starting the earlier images' : activities[step];
}
