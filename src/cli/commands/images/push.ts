// `orion image push`: copies an image from the local engine to the cluster.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { imagePushSchema } from '../../../features/images/schema.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Image } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { namesPushed } from '../../../model/services/image-name.ts';
import type { StoredImage } from '../../../model/services/stored-image.ts';
import type { BlobUpload } from '../../../platform/engine/store-image.ts';
import { formatBytes } from '../../../views/text.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { storeLocalImage } from './local-image.ts';

export class ImagePushCommand extends OutputCommand {
  static override paths = [['image', 'push']];
  static override usage = {
    category: 'Apps',
    description: 'Copy an image from Docker or Podman on this machine to the cluster, without a registry.',
    details:
      'Only layers that the cluster lacks are sent. Services and jobs with that `image` then get it from the peers, on every node of its architecture. A running service keeps its image until `orion restart NAME --pull`.',
    examples: [['Push a local build', '$0 image push shop:2']] as [string, string][],
  };

  image = Option.String({ name: 'IMAGE' });

  protected override async run(): Promise<void> {
    const problem = imagePushSchema.shape.reference.safeParse(this.image).error?.issues[0];
    if (problem !== undefined) throw new OrionError('USAGE', `"${this.image}": ${problem.message}`);
    const client = this.client();
    let sent = 0;
    const upload: BlobUpload = async (blob) => {
      const missing = blob.bytes - (await client.archiveStatus(blob.digest)).received;
      if (missing > 0) this.say(`sending ${blob.digest.slice(0, 19)} (${formatBytes(missing)})`);
      await client.uploadArchive(blob);
      sent += missing;
    };
    const stored = await storeLocalImage(this.image, upload, this.context.env);
    const image = await client.pushImage(this.image, stored);
    const name = objectName('image', image.metadata.name);
    await this.showOutcome(image, [name], `pushed for ${stored.arch}: sent ${formatBytes(sent)}`);
    for (const note of await notesOn(client, image, stored)) this.say(`note: ${note}`);
  }
}

async function notesOn(
  client: OrionClient,
  { spec }: Image,
  pushed: StoredImage,
): Promise<readonly string[]> {
  const [nodes, replicas] = await Promise.all([client.listAll('nodes'), client.listAll('assignments')]);
  const notes = new Set<string>();
  for (const { arch = pushed.arch, runtimes } of workersOf(nodes.items).map(({ status }) => status)) {
    if (arch === pushed.arch || !runtimes.includes('container')) continue;
    notes.add(
      spec.variants.some((one) => one.arch === arch)
        ? `${arch} nodes use an earlier push of ${spec.reference}`
        : `${arch} nodes cannot run it: build it for them under the same name, and push that too`,
    );
  }
  for (const { spec: replica, status } of replicas.items) {
    const { service, workload, storedImage } = replica;
    if (status.state !== 'running' || workload.run !== undefined || !namesPushed(workload, spec.reference))
      continue;
    if (spec.variants.some(({ config }) => config.digest === storedImage?.config.digest)) continue;
    notes.add(`${objectName('service', service)} keeps its image until: orion restart ${service} --pull`);
  }
  return [...notes];
}
