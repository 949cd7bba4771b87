// `orion federation invite|join|leave|remove`: links a member to a hub, and ends the link from either side.

import { Option } from 'clipanion';
import type { Hub } from '../../../features/federation/schema.ts';
import { OrionError } from '../../../lib/errors.ts';
import { textOfInput } from '../../../project/input-text.ts';
import { timeText } from '../../../views/time.ts';
import { objectName, parseName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

const category = 'Federation';
/** How long `join` waits for the link. */
const connectMs = 30_000;

abstract class FederationCommand extends OutputCommand {
  override cluster = undefined;
}

export class FederationInviteCommand extends FederationCommand {
  static override paths = [['federation', 'invite']];
  static override usage = {
    category,
    description: 'On the hub: print the command with which another cluster joins.',
    details:
      'NAME is what --cluster will call the member. The invitation works once. Both clusters must be secure.',
    examples: [
      ['A member that reaches the peers, such as over a VPN', '$0 federation invite cabin'],
      ['A member that dials a forwarded port', '$0 federation invite cabin --address home.example.org:6060'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  addresses = Option.Array('--address', {
    description:
      "HOST:PORT at which the member reaches the API of a peer; repeatable (default: the peers' addresses)",
  });

  protected override async run(): Promise<void> {
    const invitation = await this.client().inviteCluster(this.name, this.addresses);
    await this.show(invitation, {
      table: ({ token }) => `orion federation join ${token}\n`,
      names: ({ token }) => [token],
    });
    this.say(`Run it on ${this.name} before ${timeText(invitation.expires)}.`);
    this.say('This hub can then read that cluster. To deploy there too, add --allow developer.');
  }
}

export class FederationJoinCommand extends FederationCommand {
  static override paths = [['federation', 'join']];
  static override usage = {
    category,
    description: 'On a member: connect to a hub, whose users can then manage this cluster.',
    details:
      'This cluster dials the hub, so it needs no open port. With - as TOKEN, the command reads standard input.',
    examples: [['Let the hub deploy here', '$0 federation join TOKEN --allow developer']] as [
      string,
      string,
    ][],
  };

  token = Option.String({ name: 'TOKEN' });
  allow = Option.String('--allow', 'readonly', {
    description: "The highest role of the hub's users here: readonly (default) or developer",
  });

  protected override async run(): Promise<void> {
    const { allow } = this;
    if (allow !== 'readonly' && allow !== 'developer')
      throw new OrionError('USAGE', `--allow is readonly or developer, not "${allow}"`);
    const token = this.token === '-' ? await textOfInput(this.context.stdin) : this.token;
    await this.client().joinHub(token.trim(), allow);
    const hub = await this.#connected();
    const name = objectName('Hub', hub.metadata.name);
    await this.show(hub, {
      table: () => `joined ${name} as ${hub.spec.member}; its users have at most the role ${allow} here\n`,
      names: () => [name],
    });
  }

  async #connected(): Promise<Hub> {
    const client = this.client();
    for await (const _update of client.watch({ kinds: ['Hub'], signal: AbortSignal.timeout(connectMs) })) {
      const [hub] = (await client.list('hubs')).items;
      if (hub?.status.state === 'connected') return hub;
    }
    throw new OrionError(
      'TIMEOUT',
      'joined, but the link is not up yet; this cluster keeps trying: see orion get hubs',
    );
  }
}

export class FederationLeaveCommand extends FederationCommand {
  static override paths = [['federation', 'leave']];
  static override usage = {
    category,
    description: 'On a member: end the link to its hub.',
    details: 'Services keep running. It works while the hub is unreachable.',
    examples: [["Revoke the hub's access", '$0 federation leave']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const [hub] = (await this.client().list('hubs')).items;
    if (hub === undefined)
      throw new OrionError(
        'NOT_FOUND',
        'this cluster has no hub; on a hub, use orion federation remove NAME',
      );
    await this.deleteObject('Hub', hub.metadata.name, 'left');
  }
}

export class FederationRemoveCommand extends FederationCommand {
  static override paths = [['federation', 'remove']];
  static override usage = {
    category,
    description: 'On the hub: end the link to a member, or revoke its invitation.',
    details: 'Its services keep running. To join again, it needs a new invitation and an admin of its own.',
    examples: [['Remove a member', '$0 federation remove cabin']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });

  protected override async run(): Promise<void> {
    await this.deleteObject('Cluster', parseName('Cluster', this.name), 'removed');
  }
}
