// Finds the Compose file that was pasted for an app, without loading the importer.

import type { Setting } from '../../src/model/objects.ts';
import { pastedFormName } from '../../src/model/pasted-form.ts';
import type { World } from '../../src/views/model/world.ts';
import { mayChangeApp } from '../actions/abilities.ts';

/** Undefined also for a user who may not change the app. */
export function pastedSetting(world: World, app: string): Setting | undefined {
  const setting = world.settings.get(pastedFormName(app));
  return setting?.metadata.owner === app && mayChangeApp(app) ? setting : undefined;
}

export const hasPastedCompose = (world: World, app: string): boolean =>
  pastedSetting(world, app) !== undefined;
