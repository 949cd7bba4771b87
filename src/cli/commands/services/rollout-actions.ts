// `orion rollout promote|pause|resume|abort NAME`: controls the current rollout.

import { Option } from 'clipanion';
import type { RolloutAction } from '../../../model/command.ts';
import type { Service } from '../../../model/objects.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

abstract class RolloutActionCommand extends OutputCommand {
  name = Option.String({ name: 'NAME' });

  protected abstract readonly action: RolloutAction;

  /** The result, in a few words. */
  protected abstract outcomeOf(service: Service): string;

  protected override async run(): Promise<void> {
    const service = await this.client().rollout(this.name, this.action);
    await this.showOutcome(service, [objectName('service', this.name)], this.outcomeOf(service));
  }
}

export class RolloutPromoteCommand extends RolloutActionCommand {
  static override paths = [['rollout', 'promote']];
  static override usage = {
    category: 'Apps',
    description: 'Continue a rollout without waiting for its canary.',
    details: 'All other replicas get the new revision, too. `rollout status` follows them.',
    examples: [['Promote a healthy canary', '$0 rollout promote hello']] as [string, string][],
  };

  protected override readonly action = 'promote';

  protected override outcomeOf = ({ status }: Service): string =>
    `continues with revision ${status.revision}`;
}

export class RolloutPauseCommand extends RolloutActionCommand {
  static override paths = [['rollout', 'pause']];
  static override usage = {
    category: 'Apps',
    description: 'Pause a rollout: no further replica is replaced.',
    details:
      'Missing replicas start with the last complete revision. The pause ends with `rollout resume`, or with the next revision.',
    examples: [['Pause to inspect the new replicas', '$0 rollout pause hello']] as [string, string][],
  };

  protected override readonly action = 'pause';

  protected override outcomeOf = ({ status }: Service): string => `pauses at revision ${status.revision}`;
}

export class RolloutResumeCommand extends RolloutActionCommand {
  static override paths = [['rollout', 'resume']];
  static override usage = {
    category: 'Apps',
    description: 'Continue a paused rollout.',
    examples: [['Resume and follow the rollout', '$0 rollout resume hello && $0 rollout status hello']] as [
      string,
      string,
    ][],
  };

  protected override readonly action = 'resume';

  protected override outcomeOf = ({ status }: Service): string =>
    `continues with revision ${status.revision}`;
}

export class RolloutAbortCommand extends RolloutActionCommand {
  static override paths = [['rollout', 'abort']];
  static override usage = {
    category: 'Apps',
    description: 'Abort a rollout: return to the last complete revision.',
    details:
      'Replicas that still run that revision continue; only the others are replaced. `rollout undo` returns to an earlier revision after a complete rollout, or once a new image has run on data.',
    examples: [['Return to the last complete revision', '$0 rollout abort hello']] as [string, string][],
  };

  protected override readonly action = 'abort';

  protected override outcomeOf = ({ status }: Service): string => `goes back, as revision ${status.revision}`;
}
