// `orion target default NAME|--none`: chooses the target of the volumes that name none.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { defaultTargetOf } from '../../../model/volumes/targets.ts';
import { namesText } from '../../../views/explain/loss.ts';
import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { makeFirstBackups } from './first-backups.ts';

export class TargetDefaultCommand extends OutputCommand {
  static override paths = [['target', 'default']];
  static override usage = {
    category: 'Volumes',
    description: 'Back up all volumes without `backup` to this target.',
    details:
      'This includes later volumes, but not caches and those of previews. Backups at the previous default stay, and can be restored. If there was none, it makes the first backups now.',
    examples: [
      ['Back up every app to the NAS', '$0 target default nas'],
      ['Have no default', '$0 target default --none'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME', required: false });
  none = Option.Boolean('--none', false, { description: 'Have no default target' });

  protected override async run(): Promise<void> {
    if (this.none === (this.name !== undefined))
      throw new OrionError('USAGE', 'name a target, or pass --none: `orion get targets` shows the default');
    const client = this.client();
    const before = defaultTargetOf((await client.listAll('backuptargets')).items)?.metadata.name;
    const name = this.name ?? before;
    if (name === undefined) return this.say('there is no default target');
    const covered = await volumesOnDefault(client);
    await this.readVolumeNames();
    const target = await client.setDefaultTarget(name, !this.none);
    const outcome = this.none ? 'is no longer the default' : 'is the default';
    await this.showOutcome(target, [objectName('backuptarget', name)], outcome);
    if (!this.none) this.say(await coverageText(client));
    else if (covered.length > 0) this.say(`warning: no more backups are made of ${namesText(covered)}`);
    if (before === undefined && !(await makeFirstBackups(client, name, (line) => this.say(line))))
      this.exitCode = exitFailed;
    if (before !== undefined && before !== this.name)
      this.say(`The backups at ${before} stay, and can be restored while that target exists.`);
  }
}

const volumesOnDefault = async (client: OrionClient): Promise<readonly string[]> =>
  (await client.listAll('volumes')).items.flatMap(({ metadata, spec }) =>
    spec.backup?.isDefault === true ? metadata.name : [],
  );

/** What the default target gets. */
export async function coverageText(client: OrionClient): Promise<string> {
  const covered = await volumesOnDefault(client);
  const existing =
    covered.length === 0
      ? ''
      : `the ${covered.length === 1 ? 'volume' : 'volumes'} ${covered.join(', ')}, and of `;
  const exclusion =
    'To exclude a volume, give it `backup: off` in spec.volumes or `x-orion`, and start its file again.';
  return `It gets daily backups of ${existing}each new volume without \`backup\`.\n${exclusion}`;
}
