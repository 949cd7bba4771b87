// `orion volume failover NAME [--to NODE]`: continues from a copy while the volume's node is down, or has lost the data.

import { Option } from 'clipanion';
import { present } from '../../../lib/assert.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Node, Volume } from '../../../model/objects.ts';
import { oneVolumePerGroup } from '../../../model/volumes/app-volumes.ts';
import type { FailoverTarget } from '../../../model/volumes/status-schema.ts';
import {
  confirmedFailover,
  failedOverText,
  failoverTarget,
  failoverWarning,
} from '../../../views/explain/volume-text.ts';
import { objectsNow } from '../inspect/observe.ts';
import type { AppVolumes } from './app-volumes.ts';
import { VolumeOrAppCommand } from './volume-command.ts';

export class VolumeFailoverCommand extends VolumeOrAppCommand {
  static override paths = [['volume', 'failover']];
  static override usage = {
    category: 'Volumes',
    description: 'Continue from a copy when the node or disk of a volume or an app is lost.',
    details:
      'States the age of the copy, and asks for confirmation: writes since then are lost. The current mirror of a synchronous volume loses nothing. All volumes of a service or app fail over together; caches start empty, and any other lost volume with `copies: 0` needs a restore or --empty. It is refused if the services cannot run on any node with a copy, or if the node of a synchronous volume may still write: turn that off, and pass --force. Any other node that is only cut off may still write to its own directory. When it returns, it sets that directory aside, and `volume history` lists it.',
    examples: [
      ['Use the newest copy', '$0 volume failover db'],
      ['All volumes of an app', '$0 volume failover app/photos'],
      ['In a script', '$0 volume failover db --to pi-3 --yes'],
    ] as [string, string][],
  };

  to = Option.String('--to', {
    description: 'Use the copy on this node (default: the newest copy on a node that can run the services)',
  });
  force = Option.Boolean('--force', false, {
    description:
      'Fail over even if the services cannot run on that node, or a synchronous volume has no fence',
  });
  empty = Option.Boolean('--empty', false, {
    description: 'Start lost volumes with `copies: 0` empty, although they are no caches',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async runOnVolume(): Promise<void> {
    const [moved] = await this.#failOver(
      [await this.client().get('volumes', this.name)],
      `the volume ${this.name}`,
    );
    const { volume, target } = present(moved, 'each volume fails over');
    await this.report(
      volume,
      volume.status.phase === 'ready' && target.copy ? failedOverText(target) : 'failed over',
    );
  }

  /** Groups on a healthy node stay there. */
  protected override async runOnApp(app: AppVolumes): Promise<void> {
    const all = oneVolumePerGroup(app);
    const lost = all.filter(({ status }) => status.outage !== undefined);
    const leads = lost.length > 0 ? lost : all;
    const moved = await this.#failOver(leads, `the app ${app.name}`, `app/${app.name}`);
    const mirrorOf = (name: string): FailoverTarget['mirror'] =>
      moved[
        leads.findIndex(
          ({ metadata, status }) => metadata.name === name || status.groupedWith?.includes(name),
        )
      ]?.target.mirror;
    await this.reportApp(app, await this.readGroups(app, leads), ({ metadata, status }) =>
      status.phase === 'ready' && (status.origin?.kind === 'copy' || status.origin?.kind === 'mirror')
        ? failedOverText({ node: status.node ?? '', mirror: mirrorOf(metadata.name) })
        : 'starts empty',
    );
  }

  /** Asks once for all groups, and changes nothing if one has no target. `app`: for hints. */
  async #failOver(
    leads: readonly Volume[],
    subject: string,
    app?: string,
  ): Promise<readonly { readonly volume: Volume; readonly target: FailoverTarget }[]> {
    const client = this.client();
    const objects = await objectsNow(client, ['Node']);
    const nodeOf = (name: string): Node | undefined => objects.get('Node', name);
    const consents = { ...(this.force && { force: true }), ...(this.empty && { empty: true }) };
    const plans = leads.map((volume) => {
      const target = failoverTarget(volume, nodeOf, { to: this.to, ...consents }, app);
      if (typeof target === 'string') throw new OrionError('CONFLICT', target);
      return { volume, target };
    });
    for (const { volume, target } of plans)
      this.say(failoverWarning(volume, target, { nodeOf, nowMs: Date.now() }).join('\n'));
    if (!this.yes) await this.confirm(`this fails over ${subject}`);
    for (const plan of plans) {
      const body = { ...confirmedFailover(plan.target), ...consents };
      plan.volume = await client.volume(plan.volume.metadata.name).failover(body);
    }
    return plans;
  }
}
