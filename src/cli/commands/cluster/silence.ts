// `orion silence NAME [SUBJECT]`: starts or ends a silence.

import { Option } from 'clipanion';
import type { Silence } from '../../../features/alerts/schema.ts';
import { OrionError } from '../../../lib/errors.ts';
import { builtInNames } from '../../../model/alerts/names.ts';
import { silenceDurationHint, silenceSeconds } from '../../../views/kinds/silence-actions.ts';
import { didYouMean } from '../../../views/nearest.ts';
import { timeText } from '../../../views/time.ts';
import { objectName, parseName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class SilenceCommand extends OutputCommand {
  static override paths = [['silence']];
  static override usage = {
    category: 'Cluster',
    description: 'Send no messages about an alert for some time.',
    details:
      'NAME is a rule or a built-in alert, and need not exist yet. SUBJECT limits the silence to one node, service or other object. ' +
      'An alert that still fires when its silence ends is sent then. `orion get silences` lists the silences.',
    examples: [
      ['Silence a rule', '$0 silence nas --for 2h'],
      ['Before you switch a node off', '$0 silence node-down pi-3 --for 7d --comment "new disk"'],
      ['End a silence early', '$0 silence nas --end'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  subject = Option.String({ name: 'SUBJECT', required: false });
  duration = Option.String('--for', { description: 'How long it lasts, such as 30m, 2h or 7d.' });
  comment = Option.String('--comment', { description: 'The reason, for other users.' });
  end = Option.Boolean('--end', false, {
    description: 'End the silence. Without SUBJECT, end all silences of the alert.',
  });

  protected override async run(): Promise<void> {
    const alert = parseName('Alert', this.name);
    if (this.end === (this.duration !== undefined))
      throw new OrionError('USAGE', `give either --for or --end: orion silence ${alert} --for 2h`);
    await (this.duration === undefined ? this.#end(alert) : this.#start(alert, this.duration));
  }

  async #start(alert: string, duration: string): Promise<void> {
    const forSeconds = silenceSeconds(duration);
    if (forSeconds === undefined)
      throw new OrionError('USAGE', `--for must be ${silenceDurationHint}, not "${duration}"`);
    const client = this.client();
    const { items } = await client.listAll('alerts');
    const silence = await client.silence({ alert, forSeconds, subject: this.subject, comment: this.comment });
    const name = objectName('silence', silence.metadata.name);
    await this.showOutcome(silence, [name], `set for ${duration}, until ${timeText(silence.spec.until)}`);
    const known = [...items.map(({ metadata }) => metadata.name), ...builtInNames];
    if (known.includes(alert)) return;
    this.say(`warning: there is no alert "${alert}" yet${didYouMean(alert, known)}`);
    this.say(`to undo this: orion silence ${alert} --end`);
  }

  async #end(alert: string): Promise<void> {
    const { subject } = this;
    const client = this.client();
    const { items } = await client.listAll('silences');
    const ended = items.filter(
      ({ spec }) => spec.alert === alert && (subject === undefined || spec.subject === subject),
    );
    if (ended.length === 0) {
      const wanted = argumentsOf({ alert, subject });
      const hint = didYouMean(
        wanted,
        items.map(({ spec }) => argumentsOf(spec)),
      );
      throw new OrionError(
        'NOT_FOUND',
        `there is no silence of "${wanted}"${hint || ': see orion get silences'}`,
      );
    }
    for (const { metadata } of ended) await client.delete('silences', metadata.name);
    const names = ended.map(({ metadata }) => objectName('silence', metadata.name));
    await this.showOutcome(ended, names, 'ended');
  }
}

const argumentsOf = ({ alert, subject }: Pick<Silence['spec'], 'alert' | 'subject'>): string =>
  subject === undefined ? alert : `${alert} ${subject}`;
