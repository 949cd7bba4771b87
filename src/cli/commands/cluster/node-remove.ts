// `orion node remove NAME [--force]`: deletes a node that is down, or throws out one that is not.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { limits } from '../../../lib/limits.ts';
import { until } from '../../../lib/until.ts';
import type { Volume } from '../../../model/objects.ts';
import { mayWriteUnseen } from '../../../model/volumes/mirrors.ts';
import { leaseSecondsMax } from '../../../model/volumes/policy.ts';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { findObject } from '../inspect/observe.ts';

/** It covers a change of the leader, which starts the wait again. */
const goneMs = 3 * limits.nodeDownMs + leaseSecondsMax * 1_000;

export class NodeRemoveCommand extends OutputCommand {
  static override paths = [['node', 'remove']];
  static override usage = {
    category: 'Cluster',
    description: 'Remove a node, and revoke its credentials.',
    details:
      'Drain the node first, then stop its agent. --force also removes a node whose agent is connected: it loses its session and connections at once, and its replicas are replaced after 10 s, or when their lease has ended. If that node owns volumes, or has the only copy of one, the command asks for confirmation. No data is deleted. In an insecure cluster, the node comes back when its agent starts again.',
    examples: [
      ['Remove a retired node', '$0 node remove pi-2'],
      ['Throw out a stolen one', '$0 node remove pi-2 --force'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  force = Option.Boolean('--force', false, {
    description: 'Remove it even if it has volumes, or its agent is connected',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const nodes = this.force ? (await client.listAll('nodes')).items : [];
    const live = nodes.find(({ metadata, status }) => metadata.name === this.name && status.state !== 'down');
    if (live !== undefined) await this.#confirmLosses(client);
    else if (nodes.some(({ metadata }) => metadata.name === this.name)) await this.#confirmOff(client);
    await client.delete('nodes', this.name, { force: this.force });
    if (live !== undefined) await this.#warnOfReturn(client);
    await this.#followRemoval(client);
    const name = objectName('node', this.name);
    const response = { kind: 'Node', name: this.name, action: 'deleted' };
    await this.showOutcome(response, [name], 'removed');
  }

  async #confirmLosses(client: OrionClient): Promise<void> {
    const volumes = (await client.listAll('volumes')).items;
    const losses = volumes.flatMap((volume) => lossOf(volume, this.name) ?? []);
    if (losses.length === 0) return;
    const warning = `The files stay on ${this.name}. If its agent is cut off or does not obey, its services keep writing there, but no client or copy gets those writes.`;
    await this.readVolumeNames();
    this.say([...losses, warning].join('\n'));
    if (!this.yes) await confirm(this.context, `this cuts ${this.name} off with its data`);
  }

  /** M5 of mirrors.ts: afterwards, older data can replace its synchronous volumes. */
  async #confirmOff(client: OrionClient): Promise<void> {
    const { items } = await client.listAll('volumes');
    const volume = items.find((one) => one.status.node === this.name && mayWriteUnseen(one));
    if (volume === undefined) return;
    this.say(
      `${this.name} may only be cut off, and still write to volume/${volume.metadata.name}. Turn it off first.`,
    );
    if (!this.yes) await confirm(this.context, `this assumes that ${this.name} is turned off`);
  }

  async #warnOfReturn(client: OrionClient): Promise<void> {
    const { mode, machines } = await client.security();
    if (mode !== 'locked')
      this.say('This cluster is insecure, so the machine can come back: `orion cluster lock` secures it.');
    if (machines.some(({ role, name }) => role === 'peer' && name === this.name))
      this.say(
        `Its peer still has all keys of the cluster: \`orion cluster remove ${this.name}\` removes it.`,
      );
  }

  async #followRemoval(client: OrionClient): Promise<void> {
    const node = await findObject(client, 'nodes', this.name);
    if (node?.status.removing !== true) return;
    const { metadata, status } = node;
    const isGone = async (): Promise<boolean> =>
      (await findObject(client, 'nodes', this.name))?.metadata.uid !== metadata.uid;
    this.say(
      `${status.address} is cut off; waiting until its replicas may be replaced, at the end of their lease`,
    );
    await until(isGone, { timeoutMs: goneMs, everyMs: 250 });
  }
}

function lossOf({ metadata: { name }, status }: Volume, node: string): string | undefined {
  if (status.phase !== 'ready') return undefined;
  const copies = (status.copies ?? []).map((copy) => copy.node);
  if (status.mirror?.node === node && status.mirror.state === 'current')
    return `${node} has the mirror of volume/${name}, which ${status.node} owns.`;
  if (status.node !== node) {
    // Even an owner that is connected may have lost its disk.
    return copies.length === 1 && copies[0] === node
      ? `${node} has the only copy of volume/${name}, which ${status.node} owns.`
      : undefined;
  }
  const owns = `${node} owns volume/${name}`;
  if (status.losesNothing === true) return `${owns}. A failover to its mirror loses nothing.`;
  if (copies.length > 0)
    return `${owns}, and writes since its last copy are lost. Afterwards, \`orion volume failover ${name}\` continues from that copy.`;
  return status.backup === undefined
    ? `${owns}, which has neither a copy nor a backup.`
    : `${owns}, which has no copy. Afterwards, \`orion volume restore ${name}\` continues from a backup.`;
}
