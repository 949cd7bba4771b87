// `orion setting set|get|ls|rm`: small text values that the cluster stores for services.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { checkIsolationSetting, isolationSetting } from '../../../model/network/segments.ts';
import { textOfFile, textOfInput } from '../../../project/input-text.ts';
import { escaped } from '../../../views/text.ts';
import { isTerminal } from '../../is-terminal.ts';
import { reviewIsolation } from '../../isolation.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { KindCommand, oneViews } from '../inspect/kind-command.ts';

const category = 'Settings';
const settingViews = oneViews('Setting');

export class SettingSetCommand extends OutputCommand {
  static override paths = [['setting', 'set']];
  static override usage = {
    category,
    description: 'Set a setting. The replicas of services that use it are replaced.',
    details: 'Settings can be read back. Use `orion secret set` for passwords and keys.',
    examples: [
      ['From an argument', "$0 setting set greeting 'Good morning'"],
      ['From a file', '$0 setting set nginx-conf -f nginx.conf'],
      ['From standard input', 'echo debug | $0 setting set log-level -f -'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  data = Option.String({ name: 'DATA', required: false });
  file = Option.String('-f,--file', {
    description:
      'Read the text from a file; - is standard input, where the line break of a single line is removed',
  });
  yes = Option.Boolean('--yes', false, { description: `With ${isolationSetting}: do not ask on a terminal` });

  protected override async run(): Promise<void> {
    const text = await this.#given();
    if (this.name === isolationSetting) {
      checkIsolationSetting(text);
      const { context, yes } = this;
      await reviewIsolation(this.client(), text, { context, yes, say: (line) => this.say(line) });
    }
    const setting = await this.client().putSetting(this.name, text);
    await this.showOutcome(setting, [objectName('setting', this.name)], 'set');
  }

  async #given(): Promise<string> {
    const { data, file } = this;
    if ((data === undefined) === (file === undefined)) {
      throw new OrionError('USAGE', 'give DATA, or -f FILE (- for standard input)');
    }
    if (data !== undefined) return withinLimit(data);
    if (file === '-') return withinLimit(oneLine(await textOfInput(this.context.stdin)));
    return withinLimit(textOfFile(file ?? ''));
  }
}

/** Throws TOO_LARGE locally, because a peer would close the connection before reading the whole body. */
function withinLimit(data: string): string {
  const bytes = Buffer.byteLength(data);
  if (bytes <= limits.settingBytesMax) return data;
  throw new OrionError(
    'TOO_LARGE',
    `the text has ${bytes} bytes, and a setting holds at most ${limits.settingBytesMax}`,
  );
}

/** Removes the line break from single-line input, because most programs print one. */
function oneLine(input: string): string {
  return /^[^\n]*\n$/.test(input) ? input.replace(/\r?\n$/, '') : input;
}

export class SettingGetCommand extends OutputCommand {
  static override paths = [['setting', 'get']];
  static override usage = {
    category,
    description: 'Print the value of a setting.',
    examples: [['Into a file', '$0 setting get nginx-conf > nginx.conf']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  protected override showsData = true;

  protected override async run(): Promise<void> {
    const setting = await this.client().get('settings', this.name);
    await this.show(setting, { ...settingViews, table: ({ spec }) => this.#text(spec.data) });
  }

  /** On a terminal, adds a final line break so that the prompt starts on a new line. */
  #text(data: string): string {
    if (!isTerminal(this.context.stdout)) return data;
    return escaped(data.endsWith('\n') ? data : `${data}\n`);
  }
}

export class SettingListCommand extends KindCommand {
  static override paths = [['setting', 'ls']];
  static override usage = {
    category,
    description: 'List settings, without their values.',
  };

  protected override async run(): Promise<void> {
    await this.showAll('Setting');
  }
}

export class SettingRemoveCommand extends OutputCommand {
  static override paths = [['setting', 'rm']];
  static override usage = {
    category,
    description: 'Delete a setting that no service uses.',
  };

  name = Option.String({ name: 'NAME' });

  protected override async run(): Promise<void> {
    await this.deleteObject('Setting', this.name);
  }
}
