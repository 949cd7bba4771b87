// The apps of the suite, and how a step applies to all of them.

import { messageOf } from '../../src/lib/errors.ts';
import type { RealApp } from './app.ts';
import { gitea } from './gitea/app.ts';
import { mongodb } from './mongodb/app.ts';
import { redis } from './redis/app.ts';
import { transmission } from './transmission/app.ts';
import { wordpress } from './wordpress/app.ts';

export const apps: readonly RealApp[] = [wordpress, gitea, mongodb, redis, transmission];

export const images = apps.flatMap((app) => app.images);

/** Runs `act` for all of `among` at once. If it fails for some, it waits for the others, and then names each failure. */
export async function forAllApps(act: (app: RealApp) => Promise<unknown>, among = apps): Promise<void> {
  const failures: string[] = [];
  await Promise.all(
    among.map((app) => act(app).catch((error: unknown) => failures.push(`${app.name}: ${messageOf(error)}`))),
  );
  if (failures.length > 0) throw new Error(failures.join('\n'));
}
