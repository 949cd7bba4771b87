// `orion cluster add|remove|promote`: membership changes. Each first shows its effect on fault tolerance.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import { tokensOfMachine } from '../../../model/security/machine-tokens.ts';
import type { ClusterView, MembersResponse } from '../../../protocol/api/api.ts';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

abstract class MembersCommand extends OutputCommand {
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  /** The id of the peer that is added, removed or promoted. */
  abstract id: string;
  /** The change in the number of voters. */
  protected abstract difference(view: ClusterView): number;
  protected abstract change(): Promise<MembersResponse>;
  /** The result, as a message for the user. */
  protected abstract outcome(): string;

  /** Further consequences, printed before the question. */
  protected async notes(): Promise<readonly string[]> {
    return [];
  }

  protected override async run(): Promise<void> {
    for (const note of await this.notes()) this.say(note);
    if (!this.yes) await this.#ask(await this.client().cluster());
    const response = await this.change();
    await this.show(response, {
      table: () => `${this.outcome()}\n${outlook(response.voters, response.tolerance)}\n`,
      names: () => [objectName('peer', this.id)],
    });
  }

  /** Uses the contacted peer's view, which may lag slightly. `--yes` skips it. */
  async #ask(view: ClusterView): Promise<void> {
    const before = view.quorum.voters;
    const after = before + this.difference(view);
    const lost = { before: tolerance(before), after: tolerance(after) };
    await confirm(this.context, outlook({ before, after }, lost));
  }
}

export class ClusterAddCommand extends MembersCommand {
  static override paths = [['cluster', 'add']];
  static override usage = {
    category: 'Cluster',
    description: 'Add a peer that was started with --join, or replace its lost disk.',
    examples: [
      ['Add a fourth peer', '$0 cluster add pi-4 --api http://10.0.0.4:6060 --raft 10.0.0.4:7060'],
      [
        'Replace the lost disk of a peer',
        '$0 cluster add pi-3 --api http://10.0.0.3:6060 --raft 10.0.0.3:7060 --replace',
      ],
    ] as [string, string][],
  };

  id = Option.String({ name: 'ID' });
  api = Option.String('--api', { required: true, description: 'URL of its API' });
  raft = Option.String('--raft', { required: true, description: 'HOST:PORT of its Raft transport' });
  learner = Option.Boolean('--learner', false, { description: 'Add it without a vote' });
  replace = Option.Boolean('--replace', false, {
    description: 'The peer has a new disk, which replaces its old one',
  });

  protected override difference(): number {
    return this.learner || this.replace ? 0 : 1;
  }

  protected override change(): Promise<MembersResponse> {
    const { id, api, raft, learner, replace } = this;
    return this.client().addPeer({ id, api, raft, as: learner ? 'learner' : 'voter', replace });
  }

  protected override outcome(): string {
    return this.learner
      ? `${this.id} added as a learner`
      : `${this.id} added; it votes once it has caught up`;
  }
}

export class ClusterRemoveCommand extends MembersCommand {
  static override paths = [['cluster', 'remove']];
  static override usage = {
    category: 'Cluster',
    description: 'Remove a peer permanently. Its disk cannot join again.',
    details: 'This also revokes the admin tokens that `orion cluster init` or `join` stored on its machine.',
    examples: [['Remove a peer', '$0 cluster remove pi-4']] as [string, string][],
  };

  id = Option.String({ name: 'ID' });

  protected override difference(view: ClusterView): number {
    return view.formerPeers?.includes(this.id) !== true && memberOf(view, this.id).voter ? -1 : 0;
  }

  protected override async notes(): Promise<readonly string[]> {
    const own = this.access().tokenName;
    if (own === undefined) return [];
    const { items } = await this.client().listAll('tokens', { consistency: 'stale' });
    return tokensOfMachine(items, this.id).map(({ metadata: { name } }) =>
      name === own
        ? `this revokes your own token ${name}: afterwards, use another machine or log in with another token`
        : `this revokes the token ${name}`,
    );
  }

  protected override change(): Promise<MembersResponse> {
    return this.client().removePeer(this.id);
  }

  protected override outcome(): string {
    return `${this.id} removed; stop it now`;
  }
}

export class ClusterPromoteCommand extends MembersCommand {
  static override paths = [['cluster', 'promote']];
  static override usage = {
    category: 'Cluster',
    description: 'Promote a caught-up learner to a voter.',
    examples: [['Promote a learner', '$0 cluster promote pi-4']] as [string, string][],
  };

  id = Option.String({ name: 'ID' });

  protected override difference(view: ClusterView): number {
    return memberOf(view, this.id).voter ? 0 : 1;
  }

  protected override change(): Promise<MembersResponse> {
    return this.client().promotePeer(this.id);
  }

  protected override outcome(): string {
    return `${this.id} votes`;
  }
}

/** Throws `NOT_FOUND` for an unknown peer, so that no confirmation is requested for it. */
export function memberOf({ peers }: ClusterView, id: string): ClusterView['peers'][number] {
  const peer = peers.find((one) => one.id === id);
  if (peer !== undefined) return peer;
  const ids = peers.map((one) => one.id).join(', ');
  throw new OrionError('NOT_FOUND', `There is no peer ${id}: there are ${ids}.`);
}

type BeforeAndAfter = MembersResponse['voters'];

const tolerance = (voters: number): number => Math.max(0, Math.floor((voters - 1) / 2));

/** `voters 3 -> 2, can lose 1 -> 0` */
function outlook(voters: BeforeAndAfter, lost: BeforeAndAfter): string {
  return `voters ${voters.before} -> ${voters.after}, can lose ${lost.before} -> ${lost.after}`;
}
