// `orion update`: looks for newer images, tries them, and applies them.

import { Option } from 'clipanion';
import type { Checked } from '../../../features/updates/schema.ts';
import { OrionError } from '../../../lib/errors.ts';
import { shortImage } from '../../../model/services/updates.ts';
import { printable } from '../../../views/text.ts';
import { findApp } from '../../apps.ts';
import { confirm } from '../../confirm.ts';
import { exitFailed } from '../../exit.ts';
import { parseName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { verboseOption } from '../../output/output.ts';
import { renderTable } from '../../output/table.ts';
import { updateColumns } from '../inspect/get-derived.ts';
import { followUpdate } from './update-follow.ts';

export class UpdateCommand extends OutputCommand {
  static override paths = [['update']];
  static override usage = {
    category: 'Apps',
    description: 'Update an app to newer images, after a trial on a copy of its data.',
    details:
      'It asks the registries, shows what is new, and asks for confirmation. The whole app then runs with the new images on a copy of its data, in isolation. If that works, orion stops the app, keeps its data, and starts the new images. It exits with status 1 if the trial or the update fails. Images that share a version move together, unless you name both a service and a tag. Without a range of tags, a higher version is only listed, and needs --to.',
    examples: [
      ['Look for newer images now', '$0 update --check'],
      ['Update an app', '$0 update app/photos'],
      ['Move the images that share their version to another tag', '$0 update app/photos --to v2.1.0'],
      ['Move a service to another tag', '$0 update photos-server --to v2.1.0'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME', required: false });
  check = Option.Boolean('--check', false, { description: 'Only ask the registries, and list what is new' });
  to = Option.String('--to', {
    description: 'The tag to update to (default: by the `update` of the service)',
  });
  trial = Option.Boolean('--trial', true, { description: 'Try the images first (disable with --no-trial)' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });
  override verbose = verboseOption();

  protected override async run(): Promise<void> {
    const { name, to, trial } = this;
    if (name === undefined && (!this.check || to !== undefined))
      throw new OrionError('USAGE', 'name a service or app/NAME; orion update --check lists the updates');
    const client = this.client();
    const app = name === undefined ? undefined : await findApp(client, name, ['Service']);
    const service = app === undefined && name !== undefined ? parseName('Service', name) : undefined;
    const checked = await client.checkUpdates({ app: app?.name, service, to });
    for (const problem of checked.problems) this.say(`error: could not check ${printable(problem)}`);
    if (checked.problems.length > 0) this.exitCode = exitFailed;
    const [first] = checked.items;
    const onlyLists = this.check || first === undefined || checked.problems.length > 0;
    // They explain why an image was not found.
    if (onlyLists || this.verbose)
      for (const note of checked.notes ?? []) this.say(`note: ${printable(note)}`);
    if (onlyLists) return this.#list(checked);

    for (const one of checked.items) {
      this.say(`${one.service}: ${shortImage(one.current)} -> ${shortImage(one.available)}`);
      if (one.releaseNotes !== undefined) this.say(`  release notes: ${printable(one.releaseNotes)}`);
      if (one.note !== undefined) this.say(`note: ${printable(one.note)}`);
    }
    for (const { service: other, available, note = '' } of checked.higher ?? [])
      this.say(`note: ${other} does not get ${available}: ${printable(note)}`);
    for (const warning of checked.warnings) this.say(`warning: ${printable(warning)}`);
    const steps = `${trial ? 'tries these images, and then ' : ''}stops app/${first.app} to update it`;
    if (!this.yes) await confirm(this.context, `this ${steps}`);
    const updates = client.appUpdates(first.app);
    const images = checked.items.map((one) => ({ service: one.service, image: one.available }));
    const id = await updates.start({ images, trial });
    const { exitCode, result, line } = await followUpdate(
      this.context,
      updates,
      { app: first.app, id },
      this.liveLines(),
    );
    this.exitCode = exitCode;
    await this.show(result ?? { id }, { table: () => line, names: () => [`app/${first.app}`] });
    if (result?.outcome === 'updated')
      this.say(`${trial ? 'It has passed its trial. ' : ''}To go back: orion rollout undo app/${first.app}`);
  }

  #list({ items, higher = [], problems }: Checked): Promise<void> {
    const none = problems.length > 0 ? '' : 'no updates found\n';
    const rows = [...items, ...higher];
    return this.show(
      { items, higher },
      {
        table: (_value, style) => (rows.length === 0 ? none : renderTable(updateColumns, rows, style)),
        names: () => items.map(({ service }) => `service/${service}`),
      },
    );
  }
}
