// `orion git ls`, `pause`, `resume` and `rm`.

import { Option } from 'clipanion';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { KindCommand } from '../inspect/kind-command.ts';

const category = 'Apps';

export class GitListCommand extends KindCommand {
  static override paths = [['git', 'ls']];
  static override usage = { category, description: 'List followed repositories, with their commits.' };

  protected override async run(): Promise<void> {
    await this.showAll('Repository');
  }
}

abstract class PausingCommand extends OutputCommand {
  name = Option.String({ name: 'NAME' });

  protected async send(verb: 'pause' | 'resume'): Promise<void> {
    const repository = await this.client().repository(this.name)[verb]();
    await this.showOutcome(repository, [objectName('Repository', this.name)], `${verb}d`);
  }
}

export class GitPauseCommand extends PausingCommand {
  static override paths = [['git', 'pause']];
  static override usage = {
    category,
    description: 'Stop deploying new commits of a repository.',
    details: 'A rollout in progress continues.',
  };

  protected override run(): Promise<void> {
    return this.send('pause');
  }
}

export class GitResumeCommand extends PausingCommand {
  static override paths = [['git', 'resume']];
  static override usage = {
    category,
    description: 'Follow a paused repository again, from its newest commit.',
  };

  protected override run(): Promise<void> {
    return this.send('resume');
  }
}

export class GitRemoveCommand extends OutputCommand {
  static override paths = [['git', 'rm']];
  static override usage = {
    category,
    description: 'Stop following a repository.',
    details: 'Its services keep running, its previews stop, and all volumes stay.',
  };

  name = Option.String({ name: 'NAME' });
  yes = Option.Boolean('--yes', false, {
    description: 'Accepted as in orion delete; this command never asks',
  });

  protected override async run(): Promise<void> {
    await this.deleteObject('Repository', this.name);
    this.say('its services keep running, and all volumes stay');
  }
}
