// `orion eject app/NAME DIR`: stops an app, and writes a directory in which Compose continues it.
//
// E1. Everything that can be refused is checked or read before the app stops, and its volumes are read once nothing writes to them.
// E2. After a failure, the directory is empty and the app runs again. compose.yaml is written last, so a killed command leaves no
//     directory that Compose would start on half of the data.

import { Option } from 'clipanion';
import { posix } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { pause } from '../../../client/pause.ts';
import { type Bind, ejectedProject, type EjectedService } from '../../../importing/eject/project.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { type AppMembers, membersOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { ServiceSpec } from '../../../model/objects.ts';
import { isReserving } from '../../../model/services/replica.ts';
import { lineOf } from '../../../project/import/command-line.ts';
import { printable } from '../../../views/text.ts';
import { appNameIn, readApp } from '../../apps.ts';
import { interruptible } from '../../interruptible.ts';
import { ClientCommand } from '../../orion-command.ts';
import { stopApp } from '../apps/actions.ts';
import { readProject } from '../services/kept-compose.ts';
import {
  type Container,
  containerOf,
  filePathsOf,
  isRunning,
  pinnedImageOf,
  readVariables,
} from './containers.ts';
import { EjectDirectory, volumePathOf } from './directory.ts';
import { notesOn } from './notes.ts';

const pollMs = 250;
/** In addition to the grace periods of the app. */
const stopMs = 120_000;

export class EjectCommand extends ClientCommand {
  static override paths = [['eject']];
  static override usage = {
    category: 'Services',
    description: 'Stop an app, and write a directory in which Docker Compose continues it.',
    details:
      'The directory has the images, variables, secrets and files of the running containers, and the data of their volumes. The app and its volumes stay in the cluster. It needs the role admin, and root if the app has files or volumes.',
    examples: [['Leave orion with one app', '$0 eject app/photos ./photos']] as [string, string][],
  };

  word = Option.String({ name: 'APP' });
  target = Option.String({ name: 'DIR' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const app = await readApp(client, appNameIn(this.word) ?? this.word);
    if ((await client.security()).mode === 'locked' && (await client.whoami()).role !== 'admin')
      throw new OrionError('FORBIDDEN', 'orion eject needs the role admin, because it gives out secrets.');
    const { items: replicas } = await client.listAll('assignments');
    const containers = app.services.map((service) => containerOf(service, replicas));
    if (containers.length === 0) throw new OrionError('CONFLICT', `app/${app.name} has no services.`);
    const hasFiles = containers.some((one) => one.service.spec.volumes ?? filePathsOf(one).size > 0);
    if (hasFiles && process.getuid?.() !== 0)
      throw new OrionError('USAGE', 'only root can give the files of the app their owners: use sudo');
    const notes = await notesOn(client, app, containers);
    await interruptible(async ({ signal }) => {
      const directory = await EjectDirectory.create(this.target, client, signal);
      try {
        await this.#eject(app, containers, directory, signal);
      } catch (error) {
        await directory.clear();
        throw signal.aborted ? new OrionError('USAGE', 'interrupted: nothing was ejected') : error;
      }
    });
    for (const note of notes) this.say(`note: ${printable(note)}`);
    const enter = lineOf({ kind: 'words', words: ['cd', this.target] });
    this.print(
      `app/${app.name} is stopped, and its volumes stay. Continue it: ${enter} && docker compose up -d\n`,
    );
  }

  async #eject(
    app: AppMembers,
    containers: readonly Container[],
    directory: EjectDirectory,
    signal: AbortSignal,
  ): Promise<void> {
    const client = this.client();
    const kept = await readProject(client, app.name);
    const { envs, secrets } = await readVariables(client, containers, kept?.equalSecrets ?? []);
    const services: EjectedService[] = [];
    for (const container of containers) {
      const { metadata, spec } = container.service;
      services.push({
        name: metadata.name,
        spec,
        image: pinnedImageOf(container) ?? container.replica.status.image?.id ?? spec.image ?? '',
        env: envs.get(metadata.name) ?? {},
        binds: [...bindsOf(spec), ...(await copyFiles(container, containers, directory))],
      });
    }
    const { files, whyWritten } = ejectedProject({ name: app.name, services, secrets, kept });
    const volumes = new Set(
      app.services.flatMap(({ spec }) => spec.volumes ?? []).map(({ volume }) => volume),
    );
    signal.throwIfAborted();
    try {
      this.say(`stopping app/${app.name}`);
      for (const warning of (await stopApp(client, app)).warnings) this.say(`warning: ${warning}`);
      await waitForEnd(client, app, signal); // E1
      for (const volume of volumes) {
        this.say(`copying volume/${volume}`);
        await directory.addVolume(volume);
      }
      const { 'compose.yaml': main = '', ...others } = files;
      for (const [name, text] of Object.entries(others)) await directory.addText(name, text);
      await directory.addText('compose.yaml', main); // E2
    } catch (error) {
      await client.startApp(app.name).then(
        () => this.say(`app/${app.name} starts again`),
        (cause: unknown) => this.say(`warning: run \`orion start app/${app.name}\`: ${messageOf(cause)}`),
      );
      throw error;
    }
    if (whyWritten !== undefined)
      this.say(`note: compose.yaml is written from the app, because ${whyWritten}`);
  }
}

const bindsOf = ({ volumes = [], mounts = [] }: ServiceSpec): readonly Bind[] => [
  ...volumes.flatMap(({ volume, target, subPath = '', readOnly }) =>
    target === undefined
      ? []
      : { source: `./${posix.join(volumePathOf(volume), subPath)}`, target, readOnly },
  ),
  ...mounts,
];

/** A step that has ended gets each file from a running container that has the same one at the same path. */
async function copyFiles(
  container: Container,
  all: readonly Container[],
  directory: EjectDirectory,
): Promise<readonly Bind[]> {
  const binds: Bind[] = [];
  const { name } = container.service.metadata;
  for (const [target, content] of filePathsOf(container)) {
    const holder = [container, ...all].find(
      (one) => isRunning(one) && filePathsOf(one).get(target) === content,
    );
    if (holder === undefined)
      throw new OrionError(
        'CONFLICT',
        `${target} cannot be read: ${name} has ended, and no other container has it.`,
      );
    binds.push(await directory.addFile(holder, target, `${name}/${binds.length + 1}`));
  }
  return binds;
}

async function waitForEnd(client: OrionClient, app: AppMembers, signal: AbortSignal): Promise<void> {
  const members = membersOf(app);
  const names = new Set(members.map(serviceNameOfMember));
  const untilMs = members.reduce(
    (sum, { spec }) => sum + spec.stop.graceSeconds * 1_000,
    performance.now() + stopMs,
  );
  for (;;) {
    const { items } = await client.listAll('assignments');
    const left = items.find((one) => names.has(one.spec.service) && isReserving(one))?.spec;
    if (left === undefined) return;
    if (performance.now() > untilMs)
      throw new OrionError(
        'CONFLICT',
        `${left.service} has not ended on ${left.node}: see \`orion why ${left.service}\`.`,
      );
    await pause(pollMs);
    signal.throwIfAborted();
  }
}
