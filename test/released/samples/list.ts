// Every kind of data that the releases store. A new kind gets a sample here, and its collection a line in contents.ts.

import { type Build, type Release, releasedLevels } from '../build.ts';
import { patience } from '../installed.ts';
import type { Site } from '../site.ts';
import { alerts } from './alerts.ts';
import { archives } from './archives.ts';
import { basics } from './basics.ts';
import { failover } from './failover.ts';
import { federation } from './federation.ts';
import { git } from './git.ts';
import { models } from './models.ts';
import type { Sample } from './sample.ts';
import { telemetry } from './telemetry.ts';
import { volumes } from './volumes.ts';

/** The samples of one round are written at once. `failover` is last, so that its node gets no data of the others. */
const rounds = [[basics], [alerts, git, models, federation, telemetry, volumes, archives], [failover]];

const samplesOf = (release: Release, samples = rounds.flat()): readonly Sample[] =>
  samples.filter(({ level }) => level <= releasedLevels[release]);

export async function writeSamples(site: Site, build: Build): Promise<void> {
  const client = new (await build.client()).OrionClient({ ...site.access, ...patience });
  for (const round of rounds)
    await Promise.all(samplesOf(site.release, round).map((sample) => sample.write(site, { build, client })));
}

export async function probeSamples(site: Site): Promise<void> {
  for (const sample of samplesOf(site.release)) await sample.probe?.(site);
}

export const usesOf = (release: Release, hasEngine: boolean): [string, (site: Site) => Promise<void>][] =>
  samplesOf(release).flatMap(({ uses, usesOfEngine }) =>
    Object.entries({ ...uses, ...(hasEngine && usesOfEngine) }),
  );
