// `orion rollout undo NAME [--to-revision N]`: restores an earlier spec as a new revision.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import type { UndoOptions } from '../../../client/options.ts';
import type { DataUndoPlan } from '../../../features/updates/schema.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { appNamed, membersOf } from '../../../model/apps.ts';
import { imageText } from '../../../model/services/image-pin.ts';
import { shortImage } from '../../../model/services/updates.ts';
import { type AppGoal, appGoalOf } from '../../../views/apps/undo-goal.ts';
import { ageOf } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import { appNameIn, orApp, readApp, readMembers } from '../../apps.ts';
import { parseCount } from '../../arguments.ts';
import { confirm, pick } from '../../confirm.ts';
import { isTerminal } from '../../is-terminal.ts';
import { objectName } from '../../kinds.ts';
import { undoApp } from '../apps/actions.ts';
import { sayLeftOut } from '../apps/left-out.ts';
import { followUpdate } from '../apps/update-follow.ts';
import { FollowCommand } from './follow-command.ts';

export class RolloutUndoCommand extends FollowCommand {
  static override paths = [['rollout', 'undo']];
  static override usage = {
    category: 'Apps',
    description: 'Return a service or app to an earlier revision.',
    details:
      'The service gets a new revision with the earlier spec. A second undo goes back one revision more. The number of replicas does not change. `rollout history` lists the available revisions. In an app, only the services that its last change updated go back; added and deleted services, jobs and routes stay as they are. If the images differ and the app has data, it needs --with-data or --keep-data, or asks on a terminal. With --with-data, the app stops, and all its volumes return to the data from before that change; the replaced data stays in the history.',
    examples: [
      ['Roll back to the previous revision', '$0 rollout undo hello'],
      ['Undo the last change of an app', '$0 rollout undo app/photos'],
      ['Undo an update, with the data from before it', '$0 rollout undo app/photos --with-data'],
      ['Roll back to a specific revision', '$0 rollout undo hello --to-revision 3'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  toRevision = Option.String('--to-revision', {
    description: 'Number of the revision (default: the previous one)',
  });

  withData = Option.Boolean('--with-data', false, { description: 'Also restore the volumes of the app' });
  keepData = Option.Boolean('--keep-data', false, {
    description: 'Start the earlier images on the present data',
  });
  yes = Option.Boolean('--yes', false, { description: 'With --with-data: do not ask for confirmation' });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const revision =
      this.toRevision === undefined ? undefined : parseCount(this.toRevision, '--to-revision', 1);
    const client = this.client();
    if (this.withData && this.keepData)
      throw new OrionError('USAGE', '--with-data cannot be combined with --keep-data');
    if (this.withData) return this.#undoWithData(client, await this.#appGoal(client, revision));
    const keepData = this.keepData || undefined;
    const undoService = (options: UndoOptions): Promise<void> => this.#undoService(client, options);
    await orApp(
      client,
      { text: this.name },
      () =>
        this.#askIfNeeded(client, undoService, { revision, keepData }, () =>
          appGoalOf(client, this.name, revision),
        ),
      (app) =>
        this.#askIfNeeded(
          client,
          async (options) => this.showAppOutcome(client, await undoApp(client, app, options)),
          { revision, keepData },
          async () => ({ app: app.name, revision }),
        ),
    );
  }

  /** Runs `undo`. If the peer wants a choice about the data, the user makes it at the terminal. */
  async #askIfNeeded(
    client: OrionClient,
    undo: (options: UndoOptions) => Promise<void>,
    options: UndoOptions,
    goalWithData: () => Promise<AppGoal>,
  ): Promise<void> {
    try {
      return await undo(options);
    } catch (error) {
      if (!isOrionError(error, 'CHOICE_REQUIRED') || !isTerminal(this.context.stdin)) throw error;
    }
    const withData = await pick(
      this.context,
      'The earlier version may not work on data that a later one has migrated.',
      [
        ['also restore the volumes from before the change (--with-data)', true],
        ['start it on the present data (--keep-data)', false],
      ],
    );
    return withData ? this.#undoWithData(client, await goalWithData()) : undo({ ...options, keepData: true });
  }

  /** With --with-data, an app wins over a service of the same name. */
  async #appGoal(client: OrionClient, revision: number | undefined): Promise<AppGoal> {
    const members = await readMembers(client);
    const isService = members.some(({ kind, metadata }) => kind === 'Service' && metadata.name === this.name);
    if (isService && appNamed(this.name, members) === undefined)
      return appGoalOf(client, this.name, revision);
    return { app: (await readApp(client, appNameIn(this.name) ?? this.name)).name, revision };
  }

  async #undoWithData(client: OrionClient, { app: name, revision: wanted }: AppGoal): Promise<void> {
    const updates = client.appUpdates(name);
    const plan = await updates.planUndo(wanted);
    await this.readVolumeNames();
    this.warn(plan.warnings);
    const members = membersOf(await readApp(client, name));
    const status = sayLeftOut(members, 'is not restored, and keeps its present files', (text) =>
      this.say(text),
    );
    if (!this.yes) await confirm(this.context, this.named(await consequenceOf(client, name, plan)));
    const id = await updates.undo({ revision: plan.revision });
    const { exitCode, result, line } = await followUpdate(
      this.context,
      updates,
      { app: name, id },
      this.liveLines(),
    );
    this.exitCode = exitCode || status;
    await this.show(result ?? { id }, { table: () => line, names: () => [`app/${name}`] });
  }

  async #undoService(client: OrionClient, options: UndoOptions): Promise<void> {
    const service = await client.undo(this.name, options);
    const { revision } = options;
    const goal = revision === undefined ? 'the revision before' : `revision ${revision}`;
    const outcome = `rolls back to ${goal}, as revision ${service.status.revision}`;
    await this.showOutcome(service, [objectName('service', this.name)], outcome);
    await this.sayTraces(client, [this.name]);
    if (this.follows) await this.follow(client, [this.name]);
  }
}

async function consequenceOf(
  client: OrionClient,
  app: string,
  { revision, services, volumes, time }: DataUndoPlan,
): Promise<string> {
  const versions = await Promise.all(services.map((name) => versionAt(client, name, revision)));
  const version = `this stops app/${app}, and returns it to its revision ${revision} (${versions.join(', ')})`;
  if (time === undefined) return version;
  const data = `the data of ${timeText(time)} (${ageOf(time, Date.now())} old)`;
  const noun = volumes.length === 1 ? 'volume' : 'volumes';
  return `${version}, and the ${noun} ${volumes.join(', ')} to ${data}. Later writes then remain only in the history`;
}

/** The service with the image that it had in a revision of its app. */
async function versionAt(client: OrionClient, service: string, appRevision: number): Promise<string> {
  const row = (await client.revisions(service)).items.find(({ index }) => index <= appRevision);
  if (row?.spec.image === undefined) return service;
  const digest = row.image === undefined || row.spec.image.includes('@') ? '' : `@${imageText(row.image)}`;
  return `${service} with ${shortImage(row.spec.image + digest)}`;
}
