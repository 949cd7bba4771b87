// `orion eject app/NAME DIR`: stops an app, and writes a directory in which Compose continues it.
//
// E1. Everything but the volumes is checked and copied before the app stops, and they are read once it no longer writes to them.
// E2. After a failure, the directory is empty, and what ran before runs again. compose.yaml is written last, so a killed command
//     leaves no directory that Compose would start on half of the data.
// E3. The cluster marks the app from its stop until the end, so that `orion status` reports a killed command.

import { Option } from 'clipanion';
import { join } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { lineOf } from '../../../importing/command-line.ts';
import { ejectedProject, type EjectedService } from '../../../importing/eject/project.ts';
import { OrionError } from '../../../lib/errors.ts';
import { type AppMembers, appNameOf, volumesOfApp } from '../../../model/apps.ts';
import { defaultAddressIn } from '../../../model/network/default-address.ts';
import type { Service, Volume } from '../../../model/objects.ts';
import { firstNameOf } from '../../../model/services/compose-names.ts';
import { hasOneReplica } from '../../../model/services/image-volumes.ts';
import { isReserving } from '../../../model/services/replica.ts';
import { findLans } from '../../../platform/net/lans.ts';
import { printable } from '../../../views/text.ts';
import { appNameIn, readApp } from '../../apps.ts';
import { readContexts } from '../../connection/context-file.ts';
import { exitInterrupted } from '../../exit.ts';
import { thisSystem } from '../../install/system.ts';
import { type Caller, callerOf } from '../../install/user.ts';
import { interruptible } from '../../interruptible.ts';
import { ejectionLock, exclusively } from '../../machine-lock.ts';
import { ClientCommand } from '../../orion-command.ts';
import { verboseOption } from '../../output/output.ts';
import { readProject } from '../services/kept-compose.ts';
import {
  type CopiedImage,
  copyFiles,
  copyImage,
  type Copying,
  createMountPoints,
  volumeBindsOf,
  volumePathOf,
} from './contents.ts';
import { EjectDirectory } from './directory.ts';
import { devicesHere, LocalEngine, movedPortsHere } from './machine.ts';
import { detailsOn, enginePathsOf, notesOn, otherUsersOf } from './notes.ts';
import { whileStopped } from './stopping.ts';

/** A lost SSH session or a timeout must not leave the app stopped. */
const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export class EjectCommand extends ClientCommand {
  static override paths = [['eject']];
  static override usage = {
    category: 'Apps',
    description: 'Stop an app, and write a directory in which Docker Compose continues it.',
    details:
      'The directory has the images, variables, secrets and files of its containers, and the data of their volumes. Its notes.txt says what differs, and what another machine needs. The app and its volumes stay in the cluster. It needs the role admin, and root if the app has files or volumes.',
    examples: [['Leave orion with one app', '$0 eject app/photos ./photos']] as [string, string][],
  };

  word = Option.String({ name: 'APP' });
  target = Option.String({ name: 'DIR' });
  override verbose = verboseOption();
  override cluster = undefined;

  /** The user whose login it uses, if root has none. */
  #caller: Caller | undefined;

  protected override async prepare(): Promise<void> {
    const { env } = this.context;
    if (readContexts(env).peers.size === 0) this.#caller = callerOf(env, thisSystem);
    this.context = { ...this.context, env: { ...env, ...this.#caller?.env } };
  }

  /** It may rewrite the contexts, which must remain that user's. */
  protected override finish(): void {
    if (this.#caller === undefined) super.finish();
    else this.#caller.as(() => super.finish());
  }

  protected override run(): Promise<void> {
    const name = appNameIn(this.word) ?? this.word;
    const refusal = `another orion eject of app/${name} runs on this machine: wait for its end`;
    return exclusively(ejectionLock(name), refusal, () => this.#run(name));
  }

  async #run(name: string): Promise<void> {
    const client = this.client();
    const app = await readApp(client, name);
    await assertEjectable(client, app);
    const volumes = await readVolumes(client, app);
    await interruptible(async ({ signal }) => {
      const directory = await EjectDirectory.create(this.target, signal);
      const refusal = `another orion eject fills ${this.target}: name a new directory`;
      try {
        await exclusively(ejectionLock(directory.pathOf('.')), refusal, () =>
          this.#eject(app, volumes, { client, directory, signal }),
        );
      } catch (error) {
        await directory.clear(); // E2
        if (!signal.aborted) throw error;
        this.exitCode = exitInterrupted;
        this.say('interrupted: nothing was ejected');
      }
    }, endingSignals);
  }

  async #eject(app: AppMembers, volumes: readonly Volume[], copying: Copying): Promise<void> {
    const { client, directory, signal } = copying;
    const engine = new LocalEngine(this.context.env);
    const { services, secrets, images } = await copyServices(app, copying);
    const { items: all } = await client.listAll('services');
    const others = all.filter((one) => appNameOf(one) !== app.name);
    const names = app.services.map(({ metadata }) => metadata.name);
    const { files, whyWritten, externalNetworks } = ejectedProject({
      name: app.name,
      services,
      secrets,
      kept: await readProject(client, app.name),
      networks: {
        ofOthers: new Set(others.flatMap(({ spec }) => spec.networks ?? []).map(({ name }) => name)),
        existing: await engine.networks(),
        subnets: await engine.subnets(),
        links: findLans([]).links,
      },
      containers: await engine.containers(names),
      otherContainers: new Map(others.map((one) => [one.metadata.name, firstNameOf(one)])),
      movedPorts: await movedPortsHere(client, app.name),
    });
    const loads = new Map<string, boolean>();
    for (const { image, file } of images) {
      if (file === undefined) continue;
      loads.set(file, await engine.load(image, directory.pathOf(file), signal));
    }
    const notes = [...notesOn(app, volumes, (await client.listAll('routes')).items, others)];
    const elsewhere = [
      ...Array.from(loads.keys(), (file) => `docker load -i ${file}`),
      ...externalNetworks.map((name) => `docker network create ${name}`),
    ];
    const details = [
      ...(whyWritten === undefined ? [] : [`compose.yaml is written from the app, because ${whyWritten}`]),
      ...detailsOn(app),
      ...(elsewhere.length === 0 ? [] : [`on another machine, first run: ${elsewhere.join('; ')}`]),
    ];

    const lines = this.liveLines();
    const step = (text?: string): void => lines.show(text === undefined ? [] : [{ key: 'step', text }]);
    // E1.
    await whileStopped(
      app,
      { client, signal, step, say: (text) => this.say(text) },
      async (assertUntouched) => {
        for (const volume of await readVolumes(client, app)) {
          step(`copying volume/${volume.metadata.name}`);
          notes.push(...(await copyVolume(volume, app, copying)));
        }
        for (const service of services) {
          for (const { source } of volumeBindsOf(service.spec)) await directory.assertNoLink(source);
          createMountPoints(service, directory);
        }
        await assertUntouched();
        const kept = [...notes, ...details].map((line) => `${printable(line)}\n`).join('');
        await directory.complete({ ...files, ...(kept !== '' && { 'notes.txt': kept }) });
        await client.stopApp(app.name, { eject: true });
      },
    );
    if (!(await engine.awaitRemoval(names)))
      this.say('warning: its stopped containers still have the names that Compose needs: see `orion doctor`');

    for (const detail of details) this.detail(`note: ${printable(detail)}`);
    for (const note of notes) this.say(`note: ${printable(note)}`);
    // Only the user who has filled the directory can enter it.
    const sudo = this.context.env['SUDO_USER'] === undefined ? [] : ['sudo'];
    const commands = [
      ...[...loads].flatMap(([file, isDone]) => (isDone ? [] : [['load', '-i', join(this.target, file)]])),
      ['compose', '--project-directory', this.target, 'up', '-d'],
    ].map((words) => lineOf({ kind: 'words', words: [...sudo, 'docker', ...words] }));
    this.print(`app/${app.name} is stopped, and its volumes stay. Continue it: ${commands.join(' && ')}\n`);
  }
}

/** Returns a note if the copy lacks something. */
async function copyVolume(
  volume: Volume,
  app: AppMembers,
  { client, directory }: Copying,
): Promise<readonly string[]> {
  const { metadata, spec, status } = volume;
  const { name } = metadata;
  if (status.phase === 'pending') {
    await directory.addTree(volumePathOf(name));
    return [];
  }
  // While another app runs on the volume, only a copy shows one moment.
  const { items: replicas } = await client.listAll('assignments');
  const others = otherUsersOf(volume, app);
  const isInUse = replicas.some((one) => others.includes(one.spec.service) && isReserving(one));
  const withExcluded = (spec.exclude !== undefined && !isInUse) || undefined;
  await directory.addTree(volumePathOf(name), (archive, signal) =>
    client.exportVolume(name, archive, { signal, withExcluded }),
  );
  return isInUse && spec.exclude !== undefined
    ? [`data/${name} lacks its excluded paths, because another app runs on the volume`]
    : [];
}

async function assertEjectable(client: OrionClient, { name, services }: AppMembers): Promise<void> {
  if ((await client.security()).mode === 'locked' && (await client.whoami()).role !== 'admin')
    throw new OrionError('FORBIDDEN', 'orion eject needs the role admin, because it gives out secrets.');
  if (services.length === 0) throw new OrionError('CONFLICT', `app/${name} has no services.`);
  const obstacle = services.map(obstacleOf).find((one) => one !== undefined);
  if (obstacle !== undefined) throw new OrionError('CONFLICT', obstacle);
  if (services.some(({ spec }) => spec.volumes ?? spec.mountedFiles) && process.getuid?.() !== 0)
    throw new OrionError('USAGE', 'only root can give the files of the app their owners: use sudo');
}

function obstacleOf(service: Service): string | undefined {
  const { metadata, spec } = service;
  if (spec.runtime !== 'container' || (spec.app ?? spec.everyNode) === undefined)
    return `${metadata.name} is not a container of a Compose app, or of one with \`together\`.`;
  if (hasOneReplica(spec) && enginePathsOf(service).length > 0)
    return `${metadata.name} has data in a volume of the engine, which would stay behind: start its file with --protect first.`;
  return undefined;
}

/** Throws CONFLICT for one that cannot be read now. */
async function readVolumes(client: OrionClient, app: AppMembers): Promise<readonly Volume[]> {
  const [{ items: all }, { items: nodes }] = await Promise.all([
    client.listAll('volumes'),
    client.listAll('nodes'),
  ]);
  const names = volumesOfApp(app);
  const volumes = all.filter(({ metadata }) => names.includes(metadata.name));
  for (const { metadata, status } of volumes) {
    const node = nodes.find((one) => one.metadata.name === status.node);
    const why =
      status.operation !== undefined
        ? 'an operation on it is in progress'
        : status.phase !== 'pending' && node?.status.state !== 'ready' && `its node ${status.node} is down`;
    if (why !== false)
      throw new OrionError(
        'CONFLICT',
        `volume/${metadata.name} cannot be copied, because ${why}: see \`orion describe volume ${metadata.name}\`.`,
      );
  }
  return volumes;
}

interface Copied {
  readonly services: readonly EjectedService[];
  readonly secrets: ReadonlyMap<string, string>;
  readonly images: readonly CopiedImage[];
}

async function copyServices(app: AppMembers, copying: Copying): Promise<Copied> {
  const { services: contents } = await copying.client.ejection(app.name);
  const { items: replicas } = await copying.client.listAll('assignments');
  const services: EjectedService[] = [];
  const images = new Map<string, CopiedImage>();
  for (const { metadata, spec } of app.services) {
    const own = contents.find(({ name }) => name === metadata.name);
    if (own === undefined) throw new OrionError('CONFLICT', `app/${app.name} has just changed: try again.`);
    const key = JSON.stringify(own.image);
    const copied = images.get(key) ?? (await copyImage(own, spec, copying));
    images.set(key, copied);
    services.push({
      image: copied.image,
      isImageLocal: copied.file !== undefined,
      ...(await copyFiles(own, spec, copying)),
      hasDefaultAddress: defaultAddressIn(metadata.labels) !== undefined && spec.publish !== undefined,
      env: own.env,
      devices: devicesHere(spec),
      hasImageCheck: replicas.some(
        (one) => one.spec.serviceUid === metadata.uid && one.status.image?.hasCheck,
      ),
    });
  }
  const secrets = new Map(contents.flatMap((one) => Object.entries(one.secrets)));
  return { services, secrets, images: [...images.values()] };
}
