// `orion release upload`: gives the peers release tarballs.

import { Option } from 'clipanion';
import type { Release } from '../../../model/objects.ts';
import { uploadRelease } from '../../install/release-files.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class ReleaseUploadCommand extends OutputCommand {
  static override paths = [['release', 'upload']];
  static override usage = {
    category: 'Cluster',
    description: 'Store release tarballs on the peers, for installing machines.',
    details:
      '`orion cluster invite --install` offers those of the build that the cluster runs. The upload changes no machine. It needs the role admin.',
    examples: [['Let arm64 machines join', '$0 release upload orion-0.6.0-linux-arm64.tar.gz']] as [
      string,
      string,
    ][],
  };

  files = Option.Rest({ name: 'FILE', required: 1 });

  protected override async run(): Promise<void> {
    const client = this.client();
    const items: Release[] = [];
    for (const file of this.files) items.push(await uploadRelease(client, file));
    const names = items.map(({ kind, metadata }) => objectName(kind, metadata.name));
    await this.showOutcome({ items }, names, 'uploaded');
  }
}
