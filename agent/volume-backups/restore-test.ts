// A restore test: restores the backups of a service's volumes into a scratch directory, starts the service on them in isolation
// (../runtimes/isolated.ts), and checks it. The next agent empties the scratch area if this one dies.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { volumeNamesOf } from '../../src/model/services/volumes.ts';
import type { TestOrder } from '../../src/protocol/agent/backup-orders.ts';
import { withFilePaths } from '../llm/paths.ts';
import { forIsolation } from '../runtimes/isolated.ts';
import type { SharedParts } from '../shared-parts.ts';
import type { Sources } from '../sources/sources.ts';
import { placed } from '../sources/versions.ts';
import type { VolumeHost } from '../volumes/orders/extension.ts';
import { dataName, volumesDirectoryOf } from '../volumes/paths.ts';
import type { Work } from '../volumes/replication/jobs.ts';
import { openRepository, restoreSnapshot } from './repository.ts';
import { checkService } from './test-check.ts';

export interface TestParts extends Pick<SharedParts, 'directory' | 'runtimes' | 'masking'> {
  readonly host: Pick<VolumeHost, 'layout'>;
  readonly sources: Pick<Sources, 'prepare'>;
}

/** Its network is its own, so any port is free. */
const firstPort = 20_000;

/** Rejects with the reason why the test has failed. */
export function testRestore(parts: TestParts, order: TestOrder, work: Work): Promise<void> {
  const { signal, onProgress } = work;
  const assigned = withFilePaths(parts.directory, placed(parts.directory, forIsolation(order.service)));
  const { workload } = assigned;
  return parts.host.layout.withScratch(async (directory) => {
    const volumes = volumesDirectoryOf(directory);
    for (const path of [volumes, ...volumeNamesOf(workload).map((name) => join(volumes, name))]) {
      fs.mkdirSync(path);
      fs.chmodSync(path, 0o711);
    }
    for (const { name, repository, snapshot } of order.sources) {
      const data = join(volumes, name, dataName);
      const open = await openRepository(
        { directory: parts.directory, clock: parts.host.layout.clock },
        repository,
        signal,
      );
      await restoreSnapshot(open, { snapshot, data }, work);
    }
    onProgress({ activity: `testing ${assigned.service} on the restored data` });
    const unprepared = await parts.sources.prepare(assigned, () => !signal.aborted);
    if (unprepared !== undefined) throw new Error(await parts.masking.message(unprepared, assigned));
    signal.throwIfAborted();
    const ports = Object.fromEntries(
      workload.ports.map(({ name, port, target }, at) => [name, target ?? port ?? firstPort + at]),
    );
    const options = { assigned, directory, ports, signal };
    const isolated = await parts.runtimes[workload.runtime].isolate(options);
    try {
      const problem = await checkService(isolated, options, order.command);
      if (problem !== undefined) throw new Error(await parts.masking.message(problem, assigned));
    } finally {
      await isolated.stop();
    }
  });
}
