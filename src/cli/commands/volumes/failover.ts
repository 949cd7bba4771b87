// `orion volume failover NAME [--to NODE]`: continues from a copy while the volume's node is down, or has lost the data.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { Node } from '../../../model/objects.ts';
import { confirmedFailover, failoverTarget, failoverWarning } from '../../../views/explain/volume-text.ts';
import { confirm } from '../../confirm.ts';
import { objectsNow } from '../inspect/observe.ts';
import { VolumeCommand } from './volume-command.ts';

export class VolumeFailoverCommand extends VolumeCommand {
  static override paths = [['volume', 'failover']];
  static override usage = {
    category: 'Volumes',
    description: 'Continue from a copy when the node or disk of a volume is lost.',
    details:
      'States the age of the copy, and asks for confirmation: writes since then are lost. All volumes of a service or app fail over together; those with `copies: 0` start empty. It is refused if the services cannot run on any node with a copy. A node that is only cut off may still write to its own directory. When it returns, it sets that directory aside, and `volume history` lists it.',
    examples: [
      ['Use the newest copy', '$0 volume failover db'],
      ['In a script', '$0 volume failover db --to pi-3 --yes'],
    ] as [string, string][],
  };

  to = Option.String('--to', {
    description: 'Use the copy on this node (default: the newest copy on a node that can run the services)',
  });
  force = Option.Boolean('--force', false, {
    description: 'Fail over even if the services cannot run on that node',
  });
  empty = Option.Boolean('--empty', false, {
    description: 'Start volumes with `copies: 0` empty even if they have backups',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const volume = await client.get('volumes', this.name);
    const objects = await objectsNow(client, ['Node']);
    const nodeOf = (name: string): Node | undefined => objects.get('Node', name);
    const consents = { ...(this.force && { force: true }), ...(this.empty && { empty: true }) };
    const target = failoverTarget(volume, nodeOf, { to: this.to, ...consents });
    if (typeof target === 'string') throw new OrionError('CONFLICT', target);
    this.say(failoverWarning(volume, target, { nodeOf, nowMs: Date.now() }).join('\n'));
    if (!this.yes) await confirm(this.context, `this fails over the volume ${this.name}`);
    const moved = await client.volume(this.name).failover({ ...confirmedFailover(target), ...consents });
    await this.report(
      moved,
      moved.status.phase === 'ready' && target.copy ? `failed over to ${target.node}` : 'failed over',
    );
  }
}
