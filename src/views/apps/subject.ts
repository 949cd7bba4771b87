// One app with all that its facts and actions depend on.

import { appNamed, type AppMembers, volumesOfApp } from '../../model/apps.ts';
import type { Service, Volume } from '../../model/objects.ts';
import type { AppView, Obstacle } from '../../protocol/api/apps.ts';
import type { World } from '../model/world.ts';

export interface AppSubject {
  readonly app: AppMembers;
  /** Those that its members mount. */
  readonly volumes: readonly Volume[];
  /** Undefined until the leader has responded. */
  readonly view: AppView | undefined;
  readonly world: World;
  readonly nowMs: number;
}

type Surroundings = Pick<AppSubject, 'view' | 'world' | 'nowMs'>;

export function subjectOf(app: AppMembers, more: Surroundings): AppSubject {
  const volumes = volumesOfApp(app).flatMap((name) => more.world.objects.Volume.get(name) ?? []);
  return { app, volumes, ...more };
}

/** Undefined if there is no such app. */
export function subjectNamed(name: string, more: Surroundings): AppSubject | undefined {
  const app = appNamed(name, [...more.world.services.values(), ...more.world.objects.Job.values()]);
  return app && subjectOf(app, more);
}

export const isUncopied = ({ kind }: Obstacle): boolean => kind === 'directory' || kind === 'image-volume';

/** Whether the app has data outside of volumes that can be converted. */
export const hasUncopiedData = (services: readonly Service[], view: AppView | undefined): boolean =>
  view?.status.obstacles.some(isUncopied) === true && services.some(({ spec }) => spec.app !== undefined);
