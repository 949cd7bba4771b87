// Every kind of data that the releases store. A new kind gets a sample here, and its collection a line in contents.ts.

import { type Build, releasedLevels } from '../build.ts';
import { patience } from '../installed.ts';
import type { Site } from '../site.ts';
import { alerts } from './alerts.ts';
import { archives } from './archives.ts';
import { attic } from './attic.ts';
import { basics } from './basics.ts';
import { devices } from './devices.ts';
import { disks } from './disks.ts';
import { failover } from './failover.ts';
import { federation } from './federation.ts';
import { git } from './git.ts';
import { models } from './models.ts';
import { protection } from './protection.ts';
import type { Sample } from './sample.ts';
import { synchronous } from './synchronous.ts';
import { telemetry } from './telemetry.ts';
import { thin } from './thin.ts';
import { updates } from './updates.ts';
import { volumes } from './volumes.ts';

/**
 * The samples of one round are written at once. `disks` is early, because a new disk restarts the copier of its node, which fails an
 * import in 0.4.0. `failover` is last, so that its node gets no data of the others.
 */
const rounds = [
  [basics, disks, devices],
  [alerts, git, models, federation, telemetry, volumes, archives, thin, synchronous, protection, updates],
  [failover, attic],
];

/** A stored cluster was written with an engine. */
const samplesOf = ({ release, isStored, engine }: Site, samples = rounds.flat()): readonly Sample[] =>
  samples.filter(
    ({ level, needsEngine }) =>
      level <= releasedLevels[release] && (isStored || engine !== undefined || !needsEngine),
  );

export async function writeSamples(site: Site, build: Build): Promise<void> {
  const client = new (await build.client()).OrionClient({ ...site.access, ...patience });
  for (const round of rounds)
    await Promise.all(samplesOf(site, round).map((sample) => sample.write(site, { build, client })));
}

export async function probeSamples(site: Site): Promise<void> {
  for (const sample of samplesOf(site)) await sample.probe?.(site);
}

export const usesOf = (site: Site): [string, (site: Site) => Promise<void>][] =>
  samplesOf(site).flatMap(({ uses, usesOfEngine, freshUses }) =>
    Object.entries({
      ...uses,
      ...(site.engine !== undefined && usesOfEngine),
      ...(!site.isStored && freshUses),
    }),
  );
