// `orion events`: lists events, newest last.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { partOf } from '../../../views/apps/parts.ts';
import { findApp } from '../../apps.ts';
import { isKindWord, parseTarget } from '../../kinds.ts';
import { findVolume } from '../../volume-argument.ts';
import { KindCommand } from './kind-command.ts';

export class EventsCommand extends KindCommand {
  static override paths = [['events']];
  static override usage = {
    category: 'Inspection',
    description: 'Show events, newest last.',
    examples: [
      ['Watch for new events', '$0 events -w'],
      ['Show the events of one service', '$0 events --for service/hello'],
      ['Show only warnings', '$0 events --field-selector spec.type=Warning'],
    ] as [string, string][],
  };

  regarding = Option.String('--for', {
    description: 'Only events of this object or app: KIND/NAME, app/NAME',
  });

  protected override async run(): Promise<void> {
    const { regarding: text = '' } = this;
    const app = isKindWord(text) ? undefined : await findApp(this.client(), text, ['Service']);
    if (app !== undefined) return this.showAll('Event', undefined, partOf(app));
    await this.showAll(
      'Event',
      this.regarding === undefined ? undefined : await regarding(this.client(), this.regarding),
    );
  }
}

/** The fields of events about `KIND/NAME`. Throws `USAGE`. */
async function regarding(client: OrionClient, text: string): Promise<string> {
  const { kind, name } = parseTarget(text, undefined);
  if (name === undefined || name === '')
    throw new OrionError('USAGE', '--for takes KIND/NAME, as service/hello');
  const stored = kind.name === 'Volume' ? await findVolume(client, name) : name;
  return `spec.regarding.kind=${kind.name},spec.regarding.name=${stored}`;
}
