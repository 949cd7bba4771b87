// A restore test: restores backups into a scratch directory, and tries their services on them (../trials/trial.ts). The next agent
// empties the scratch area if this one dies.

import type { TestOrder, TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { placeVolume, type TrialParts } from '../trials/preparation.ts';
import { runTrial } from '../trials/trial.ts';
import type { VolumeHost } from '../volumes/orders/extension.ts';
import type { Work } from '../volumes/replication/jobs.ts';
import {
  type ListedSnapshot,
  listSnapshots,
  type OpenRepository,
  openRepository,
  restoreSnapshot,
} from './repository.ts';
import { inResticSlot } from './slots.ts';

export interface TestParts extends TrialParts {
  readonly host: Pick<VolumeHost, 'layout' | 'orders'>;
}

interface Source {
  readonly name: string;
  readonly repository: OpenRepository;
  readonly snapshot: string;
}

/** Rejects with the reason why the test has failed. */
export async function testRestore(parts: TestParts, order: TestOrder, work: Work): Promise<void> {
  const { signal, onProgress } = work;
  const { layout } = parts.host;
  const node = { directory: parts.directory, clock: layout.clock };
  const restoreInto = async (directory: string): Promise<void> => {
    const last: Source[] = [];
    for (const { repository, ...source } of order.sources)
      last.push({ ...source, repository: await openRepository(node, repository, signal) });
    const sources = order.app === undefined ? last : await consistentSources(last, signal);
    for (const { name, repository, snapshot } of sources)
      await restoreSnapshot(repository, { snapshot, data: placeVolume(directory, name) }, work);
  };
  const onActivity = (activity: string): void => onProgress({ activity });
  // A trial has one directory. The largest volume is probably that with a named disk.
  const disk = parts.host
    .orders()
    .groups.flatMap(({ volumes }) => volumes)
    .find((one) => one.disk !== undefined && order.sources.some(({ name }) => name === one.name))?.disk;
  await layout.withScratch(
    async (directory) => {
      await inResticSlot('background', work, () => restoreInto(directory));
      await runTrial(parts, {
        purpose: 'restore',
        services: servicesOf(order),
        directory,
        signal,
        onActivity,
      });
    },
    layout.sites.present().find((site) => site.disk === disk),
  );
}

const servicesOf = ({ app, service, command, deadlineSeconds }: TestOrder): readonly TrialService[] =>
  app ?? [{ service, deadlineSeconds, after: [], commands: command === undefined ? [] : [command] }];

/**
 * Chooses snapshots of one point in time. A volume whose last backup is later than that of the others uses
 * its snapshot from the oldest set, if it has one.
 */
async function consistentSources(last: readonly Source[], signal: AbortSignal): Promise<readonly Source[]> {
  if (last.length < 2) return last;
  const lists: (readonly ListedSnapshot[])[] = [];
  for (const { repository } of last) lists.push((await listSnapshots(repository, signal)) ?? []);
  const [oldest] = last
    .flatMap((source, at) => lists[at]?.find(({ snapshot }) => snapshot === source.snapshot)?.time ?? [])
    .toSorted();
  return last.map((source, at) => ({
    ...source,
    snapshot: lists[at]?.find(({ time }) => time === oldest)?.snapshot ?? source.snapshot,
  }));
}
