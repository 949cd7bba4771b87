// `orion unbind SERVICE [--to NODE]`: lets a service or job leave the node that has its data.

import { Option } from 'clipanion';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { type AppMembers, membersOf } from '../../../model/apps.ts';
import type { Job, Service } from '../../../model/objects.ts';
import type { Binding } from '../../../model/services/data-schema.ts';
import { orApp } from '../../apps.ts';
import { nameOfKind, objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class UnbindCommand extends OutputCommand {
  static override paths = [['unbind']];
  static override usage = {
    category: 'Apps',
    description: 'Let a service, job or app leave the node that has its data.',
    details:
      'A replica with a writable mount or an image volume starts only on the node where it first ran. This command neither copies nor deletes data: a service with a volume follows that, so run `volume move` or `volume failover` afterwards. Without --to, the replica stays while it fits on its node, and otherwise starts on another one, where it is bound again. If some replicas are on nodes that are down or drained, it applies only to those. For a member of an app, it applies to the whole app. It also ends the wait of a service that may still write to a share on a node that is down.',
    examples: [
      ['Move a service after copying its data to pi-2', '$0 unbind db --to pi-2'],
      ['Start without the data after losing the node', '$0 unbind db'],
      ['A job', '$0 unbind job/backup --to pi-2'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  to = Option.String('--to', { description: 'Bind it to this node, and move it there now' });
  replica = Option.String('--replica', { description: 'Only the replica with this index' });

  protected override async run(): Promise<void> {
    await orApp(
      this.client(),
      { text: this.name, kinds: ['Service', 'Job'] },
      () => this.#unbind(this.name),
      async (app) => this.#unbind(memberToUnbind(app)),
    );
  }

  async #unbind(text: string): Promise<void> {
    const options = { node: this.to, index: indexOf(this.replica) };
    const job = nameOfKind('Job', text);
    const client = this.client();
    const unbound: Promise<Service | Job> =
      job === undefined
        ? client.unbind(nameOfKind('Service', text) ?? text, options)
        : client.unbindJob(job, options);
    const object = await unbound.catch((error: unknown) => this.#rethrow(error));
    const name = objectName(object.kind, object.metadata.name);
    const changed = (object.status.bindings ?? []).filter(
      ({ index, node, released }) =>
        (options.index ?? index) === index && (this.to === undefined ? released === true : node === this.to),
    );
    const { app } = object.spec;
    const anywhere = `may start on any node${changed.length > 0 ? ', without their data' : ''}`;
    const whole = this.to === undefined ? anywhere : `move to ${this.to}`;
    const unchanged = changed.length === 0 ? [`${name}: no longer waits for its node\n`] : [];
    const volumes = (object.status.volumes ?? []).filter(({ node }) => node !== this.to);
    const lines = [
      ...changed.map((binding) => `${name}: ${outcome(binding)}\n`),
      ...(app === undefined ? unchanged : [`app ${app}: all its services and jobs ${whole}\n`]),
      ...volumes.map(
        ({ name: volume, node }) => `volume/${volume} is still on ${node}: move it next, or fail it over\n`,
      ),
    ];
    await this.show(object, {
      table: () => lines.join(''),
      names: () => [name],
    });
  }

  /** The refusal may propose a move, since only the leader's memory shows that a node which is up has lost the volume. */
  async #rethrow(error: unknown): Promise<never> {
    const name = /`orion volume move (\S+) NODE`/.exec(messageOf(error))?.[1];
    if (name === undefined) throw error;
    const { outage, warnings = [] } = (await this.client().get('volumes', name)).status;
    if (outage === undefined) throw error;
    throw new OrionError(
      'CONFLICT',
      `"${this.name}" runs only with the volume "${name}", and ${warnings[0] ?? outage}.`,
    );
  }
}

/** With `together`, unbinding any member unbinds the app. Throws `USAGE` if its members are bound separately. */
function memberToUnbind(app: AppMembers): string {
  const members = membersOf(app);
  const bound = members.filter(({ status }) => status.bindings !== undefined);
  const candidates = bound.length > 0 ? bound : members;
  const names = candidates.map(({ kind, metadata }) => objectName(kind, metadata.name));
  const [first] = names;
  if (first !== undefined && (names.length === 1 || candidates.every(({ spec }) => spec.app !== undefined)))
    return first;
  throw new OrionError(
    'USAGE',
    `the members of app/${app.name} are placed one by one: name one of ${names.join(', ')}`,
  );
}

const outcome = ({ index, node, released }: Binding): string =>
  released === true
    ? `replica ${index} may start on any node; its data stays on ${node}`
    : `replica ${index} is bound to ${node}, and starts with the data that is there`;

function indexOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,6}$/.test(text)) return Number(text);
  throw new OrionError('USAGE', `--replica takes an index such as 0, not "${text}"`);
}
