// `orion status`: says whether all is well, and otherwise each cause once, with its command.

import { isOrionError } from '../../../lib/errors.ts';
import { collectionOf } from '../../../model/kinds.ts';
import { gaveWay, hasQuorum } from '../../../views/explain/problems.ts';
import { statusOf } from '../../../views/explain/status.ts';
import { kindView, shownKinds } from '../../../views/kinds/list.ts';
import { World } from '../../../views/model/world.ts';
import { clusterStatus } from '../../connection/leader-view.ts';
import { readWorld } from '../../connection/read-world.ts';
import { exitFailed } from '../../exit.ts';
import { OutputCommand } from '../../orion-command.ts';
import { renderStatus } from '../../output/status.ts';
import { withUnfinished } from './unfinished.ts';

/** Those that can have a problem, and those that explain the problems of services and jobs. */
const collections = shownKinds
  .filter((kind) => kindView(kind).problem !== undefined || kind === 'Assignment' || kind === 'Run')
  .map(collectionOf);

export class StatusCommand extends OutputCommand {
  static override paths = [['status']];
  static override usage = {
    category: 'Inspection',
    description: 'Show whether all is well, or else each cause with its command.',
    details:
      'Exits with status 1 if something needs you, such as data without a backup target. A start or an update in progress does not. The output fits one screen, with the most important cause first; `-o wide` has everything. Without a leader, it shows the last that one peer knows.',
    examples: [
      ['Is all well?', '$0 status'],
      ['For a script', '$0 status -o json'],
    ] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const client = this.client();
    const cluster = await clusterStatus(client);
    const world = gaveWay(cluster) ? new World() : await this.#readWorld(hasQuorum(cluster));
    world.cluster = cluster;
    const isInsecure = hasQuorum(cluster) && (await client.security()).mode !== 'locked';
    const ofCluster = statusOf(cluster, { world, isInsecure, wallMs: Date.now() });
    const status = await withUnfinished(ofCluster, [...world.services.values()], this.context.env);
    await this.show(status, {
      table: renderStatus,
      names: ({ problems }) => problems.map(({ object }) => object),
    });
    if (!status.ok) this.exitCode = exitFailed;
  }

  async #readWorld(isLed: boolean): Promise<World> {
    if (isLed) return readWorld(this.client(), collections);
    // A peer may be unable to serve its state. The lost quorum is reported anyway.
    return readWorld(this.client(), collections, { consistency: 'stale' }).catch((error: unknown) => {
      if (isOrionError(error)) return new World();
      throw error;
    });
  }
}
