// The components of an agent without a leader: the caller assigns its replicas and pauses them.

import { mkdirSync, rmSync } from 'node:fs';
import { createComponents, type Components } from '../../agent/components.ts';
import { openDirectory } from '../../agent/directory.ts';
import { bootSeconds, Lease } from '../../agent/replicas/lease.ts';
import { resolveUsers } from '../../agent/users/users.ts';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { withVolumePaths } from '../../agent/volumes/paths.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

const lease = { overMs: 3_600_000, killMs: 3_600_000 };
const timing = { aliveMs: 100, leaveMs: 0, stoppingPollMs: 20, lease };

export interface BareAgent extends Components, Pick<Components['modules'], 'pausing'> {
  readonly leaseFile: string;
  /** Creates the volumes that are missing. */
  assign(set: readonly Assigned[]): Promise<void>;
  /** Stops the replicas too. */
  stop(): Promise<void>;
}

export async function startBareAgent(dataDir: string): Promise<BareAgent> {
  const options = {
    peers: ['http://127.0.0.1:1'],
    nodeId: 'node-1',
    dataDir,
    labels: {},
    timing,
    log: () => {},
  };
  const directory = openDirectory(dataDir);
  const granted = new Lease(directory.identity.agentId, lease, options.log);
  granted.renew(bootSeconds());
  granted.publish();
  const agent = await createComponents(options, directory, resolveUsers({}));
  const { hooks, pausing } = agent.modules;
  await agent.supervisor.start(undefined);
  const directories = new VolumeDirectories(dataDir);
  return {
    ...agent,
    pausing,
    leaseFile: granted.file,
    async assign(set) {
      for (const { name, uid, epoch } of set.flatMap(({ volumes = [] }) => volumes)) {
        if (directories.hasData(name)) continue;
        await directories.create(name, async (staged) => {
          mkdirSync(`${staged}/data`);
          return { format: 1, uid, epoch };
        });
      }
      agent.supervisor.apply(set.map((assigned) => withVolumePaths(dataDir, assigned)));
    },
    async stop() {
      hooks.close();
      await agent.supervisor.stopAll({ isReplaced: false });
      for (const part of [pausing, agent.inventory, agent.supervisor, agent.lookups]) part.close();
      directory.release();
      rmSync(granted.file, { force: true });
    },
  };
}
