// `orion target accept|test|check NAME`: work on a backup target.

import { Option } from 'clipanion';
import { sleep } from '../../../lib/until.ts';
import { checkProblem, failedChecks, hasBackupAt } from '../../../model/volumes/targets.ts';
import { printable } from '../../../views/text.ts';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

const pollMs = 1_000;

export class TargetAcceptCommand extends OutputCommand {
  static override paths = [['target', 'accept']];
  static override usage = {
    category: 'Volumes',
    description: 'Let a replaced backup target take the place of the missing one.',
    details:
      'orion writes no backup to a target that lacks its identity, and does not create a repository again that has vanished. This command states which backups the target had, and asks for confirmation. orion then uses the location as it is now, so mount the new disk first. Nothing is deleted.',
    examples: [
      ['The NAS has new disks', '$0 target accept nas'],
      ['Only pi-1 has this disk', '$0 target accept usb --node pi-1'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  node = Option.String('--node', {
    description: 'The only node that sees the target (default: two nodes must see a path)',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const name = objectName('backuptarget', this.name);
    const { spec } = await client.get('backuptargets', this.name);
    const volumes = (await client.listAll('volumes')).items.filter((volume) =>
      hasBackupAt(volume, this.name),
    );
    this.say(
      [
        `${name} uses ${spec.repository} as it is now, and creates the repositories that are missing there.`,
        ...volumes.map(
          ({ metadata }) =>
            `If the backups of volume/${metadata.name} are not there, it has none until its next one.`,
        ),
        ...(this.node === undefined
          ? []
          : [`Only ${this.node} uses it. If that is its own disk, the backups are lost with that node.`]),
      ].join('\n'),
    );
    if (!this.yes) await confirm(this.context, `this gives up the backups that are missing at ${this.name}`);
    const target = await client.acceptTarget(this.name, this.node);
    await this.showOutcome(target, [name], 'accepted');
  }
}

export class TargetTestCommand extends OutputCommand {
  static override paths = [['target', 'test']];
  static override usage = {
    category: 'Volumes',
    description: 'Test whether nodes can write to a backup target.',
    details:
      'Nodes write a lock there, and try the password on existing backups. It exits with status 1 if that fails. `orion apply` runs this test for each target that it creates or changes.',
    examples: [['After new credentials', '$0 target test nas']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });

  protected override async run(): Promise<void> {
    const result = await this.client().testTarget(this.name);
    const { nodes, problems } = result;
    const outcome = problems.length === 0 ? `works on ${nodes.join(', ')}` : 'has failed its test';
    await this.showOutcome(result, [objectName('backuptarget', this.name)], outcome);
    for (const problem of problems) this.say(printable(problem));
    if (problems.length > 0) this.exitCode = 1;
  }
}

export class TargetCheckCommand extends OutputCommand {
  static override paths = [['target', 'check']];
  static override usage = {
    category: 'Volumes',
    description: 'Check the backups at a target now.',
    details:
      'Runs `restic check` on each of its repositories, reads all their data, and waits for the result. The weekly checks read only a part.',
    examples: [['After a repair', '$0 target check nas']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const name = objectName('backuptarget', this.name);
    let target = await client.checkTarget(this.name);
    while (target.status.checkRequest !== undefined) {
      await sleep(pollMs);
      target = await client.get('backuptargets', this.name);
    }
    const failures = failedChecks(target).map((check) => checkProblem(this.name, check));
    const checked = target.status.checks?.map(({ repository }) => repository).join(', ') ?? '';
    const passed = checked === '' ? 'has no backups to check' : `is intact: ${checked}`;
    const outcome = failures.length === 0 ? passed : 'has failed its check';
    await this.showOutcome(target, [name], outcome);
    for (const failure of failures) this.say(printable(failure));
    if (failures.length > 0) this.exitCode = 1;
  }
}
