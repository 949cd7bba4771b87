// `orion diff -f FILE|DIR|-`: shows what applying manifests would change.

import { Option } from 'clipanion';
import { ManifestFiles } from '../../../project/manifest-file.ts';
import { exitFailed, exitOk, exitUsage } from '../../exit.ts';
import { OutputCommand } from '../../orion-command.ts';
import { renderDiff } from '../../output/dry-run.ts';
import { applyFiles, applyViews, manifestOption } from './apply.ts';

/** As in diff(1). */
const exitDiffers = 1;

export class DiffCommand extends OutputCommand {
  static override paths = [['diff']];
  static override usage = {
    category: 'Apps',
    description: 'Show what applying files would change, and change nothing.',
    details:
      'Exit codes are those of diff(1): 0 without differences, 1 with differences, 2 for failures that are 1 elsewhere, such as an invalid manifest.',
    examples: [['Compare a manifest with the cluster', '$0 diff -f orion.yaml']] as [string, string][],
  };

  files = Option.Array('-f,--file', { required: true, description: manifestOption });
  prune = Option.Boolean('--prune', false, {
    description: 'Include the objects that `apply --prune` would delete',
  });

  override async execute(): Promise<number> {
    const code = await super.execute();
    if (code === exitFailed) return exitUsage;
    return code === exitOk && this.#differs ? exitDiffers : code;
  }

  protected override showsData = true;
  #differs = false;

  protected override async run(): Promise<void> {
    const client = this.client();
    const files = await ManifestFiles.read(this.files, this.context);
    const { stderr } = this.context;
    const response = await applyFiles(client, files, { dryRun: true, prune: this.prune, stderr });
    this.#differs = response.changes.some(({ action }) => action !== 'unchanged');
    await this.show(response, { ...applyViews, table: renderDiff });
  }
}
