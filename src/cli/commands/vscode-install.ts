// `orion vscode install`: installs the extension that ships with this build.

import { Option } from 'clipanion';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { extensionFile } from '../../platform/helper-programs.ts';
import { findExecutable } from '../../platform/process/find-executable.ts';
import { quickTool, run } from '../../platform/process/run.ts';
import { OrionCommand } from '../orion-command.ts';

const editors = ['code', 'codium', 'code-insiders', 'code-server'];
const installMsMax = 300_000;

export class VscodeInstallCommand extends OrionCommand {
  static override paths = [['vscode', 'install']];
  static override usage = {
    category: 'Shell',
    description: 'Install or update the VS Code extension.',
    details: 'The extension ships with orion, so nothing is downloaded. Run this again after an upgrade.',
    examples: [
      ['Install it', '$0 vscode install'],
      ['For another editor', '$0 vscode install --editor codium'],
    ] as [string, string][],
  };

  editor = Option.String('--editor', {
    description: `The editor's command (default: the first of ${editors.join(', ')} on the PATH)`,
  });

  protected override async run(): Promise<void> {
    const { env, programs } = this.context;
    const names = this.editor === undefined ? editors : [this.editor];
    const [editor] = names.flatMap((name) => findExecutable(name, env['PATH']) ?? []);
    const byHand = `run "Extensions: Install from VSIX" in the editor, and choose ${extensionFile}`;
    if (editor === undefined) {
      throw new OrionError(
        'USAGE',
        `cannot find ${names.join(', ')}: name the editor with --editor, or ${byHand}`,
      );
    }
    try {
      await run([editor, '--install-extension', extensionFile, '--force'], {
        ...quickTool,
        env,
        timeoutMs: installMsMax,
      });
    } catch (error) {
      throw new OrionError('CONFLICT', `${messageOf(error).trim()}\nTo install it by hand, ${byHand}`, {
        cause: error,
      });
    }
    this.print(`Installed the extension with ${editor}. Reload open windows to use it.\n`);
    if (findExecutable('orion', env['PATH']) === undefined) {
      this.say(
        `warning: orion is not on the PATH: add it, or set orion.path to ${programs.mainFile} in the editor`,
      );
    }
  }
}
