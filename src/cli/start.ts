// `orion start NAME|FILE|DIR|IMAGE`: runs a stopped service again, or something new without a manifest.

import { Readable } from 'node:stream';
import { Option } from 'clipanion';
import type { OrionClient } from '../client/index.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { namePattern, nameRule } from '../protocol/names.ts';
import type { Service } from '../protocol/objects.ts';
import { imageProgram } from '../starting/images.ts';
import { hasSameOrigin } from '../starting/origin.ts';
import { programAt } from '../starting/paths.ts';
import type { Program } from '../starting/program.ts';
import { type PublishedPort, startedService } from '../starting/service.ts';
import { urlOf } from '../starting/url.ts';
import { applyFiles, applyViews, warningsOf } from './apply.ts';
import { parseCount } from './arguments.ts';
import { FollowCommand } from './follow-command.ts';
import { objectName } from './kinds.ts';
import { ManifestFiles } from './manifest-file.ts';
import { objectsNow } from './observe.ts';
import { serviceNameIn, writeServices } from './service-writes.ts';

export class StartCommand extends FollowCommand {
  static override paths = [['start']];
  static override usage = {
    category: 'Services',
    description: 'Run a stopped service again, or a program, folder or image without a manifest.',
    details:
      'NAME is a service if there is one of that name, otherwise a file or folder, otherwise a container image. The files of a folder are sent to the nodes, where its packages are installed. Started again, a path brings the changed files; replicas, variables and ports stay as they are. A service that came from another folder or image is replaced only if `--name` names it. `orion export` prints the manifest.',
    examples: [
      ['An app, at port 3000 of every node', '$0 start app.js --port 3000'],
      ['The project in this folder, twice', '$0 start . --replicas 2'],
      ['An image whose program listens on port 80', '$0 start nginx:alpine --port 8080:80'],
      ['Anything else', "$0 start ./api --command 'python3 api.py' --port 8000"],
      ['A service that was stopped', '$0 start hello'],
    ] as [string, string][],
  };

  names = Option.Rest({ name: 'NAME|FILE|DIR|IMAGE', required: 1 });
  name = Option.String('--name', {
    description: 'Name of the service (default: from the file, folder or image)',
  });
  port = Option.String('--port', {
    description:
      'Port of every node that leads to it; with :PORT, the one on which the program always listens',
  });
  replicas = Option.String('--replicas', { description: 'How many copies run (default: 1)' });
  env = Option.Array('-e,--env', { description: 'Variable, as KEY=value; may be repeated' });
  command = Option.String('--command', { description: 'Command that runs in the folder' });
  build = Option.String('--build', { description: 'Shell command that prepares the files on each node' });

  protected override async run(): Promise<void> {
    const format = this.outputFormat();
    this.patienceMs();
    const client = this.client();
    const [first = ''] = this.names;
    const wishes = this.#wishes();
    const service = await serviceCalled(client, first);
    if (service === undefined && this.names.length === 1) return this.#startNew(client, first);
    if (wishes.length > 0) {
      const message = `${objectName('service', first)} is there already, and ${wishes.join(', ')} would change it: orion edit service ${first}, or start a path again, such as ./${first}`;
      throw new OrionError('USAGE', message);
    }
    const services = await writeServices(client, this.names, async (name) => client.start(name));
    const names = services.map(({ metadata }) => metadata.name);
    const wasRunning = service?.spec.stopped !== true && names.length === 1;
    const outcome = wasRunning
      ? `was not stopped: orion restart ${names[0] ?? ''} replaces its replicas`
      : 'started';
    await this.show(format, services, {
      table: () => names.map((name) => `${objectName('service', name)} ${outcome}\n`).join(''),
      names: () => names.map((name) => objectName('service', name)),
    });
    if (this.follows) await this.follow(client, names);
  }

  /** Options that only something new takes. */
  #wishes(): readonly string[] {
    const { name, port, replicas, env, command, build } = this;
    const given = { name, port, replicas, env, command, build };
    return Object.entries(given).flatMap(([option, value]) => (value === undefined ? [] : [`--${option}`]));
  }

  async #startNew(client: OrionClient, given: string): Promise<void> {
    const program = this.#programOf(given);
    const name = this.name ?? program.name;
    if (!namePattern.test(name)) throw new OrionError('USAGE', `--name "${name}": ${nameRule}`);
    const publish = this.port === undefined ? undefined : publishedPort(this.port);
    const replicas = this.replicas === undefined ? undefined : parseCount(this.replicas, '--replicas');
    const env = variablesIn(this.env ?? []);
    const existing = await serviceCalled(client, name);
    const { owner = name } = existing?.metadata ?? {};
    if (owner !== name) {
      const message = `${objectName('service', name)} belongs to the manifest "${owner}": apply that, or choose another name with --name`;
      throw new OrionError('CONFLICT', message);
    }
    if (existing !== undefined && this.name === undefined && !hasSameOrigin(existing, program)) {
      const message = `${objectName('service', name)} exists, and was not started from "${given}": choose another name with --name, or replace it with --name ${name}`;
      throw new OrionError('CONFLICT', message);
    }
    if (program.fields['image'] !== undefined) await assertContainers(client, given);
    const { manifest, notes } = startedService(program, { name, publish, replicas, env }, existing);
    this.say(`${objectName('service', name)} runs ${program.said}`);
    for (const note of notes) this.say(`note: ${note}`);
    const files = await ManifestFiles.read(['-'], {
      ...this.context,
      stdin: Readable.from([JSON.stringify(manifest)]),
    });
    const answer = await applyFiles(client, files, { dryRun: false, prune: false });
    if (existing?.spec.stopped === true) await client.start(name);
    const format = this.outputFormat();
    await this.show(format, answer, applyViews);
    this.warn(warningsOf(answer, files).filter((warning) => !warning.includes('stays so')));
    if (this.wait === false) return;
    await this.follow(client, [name]);
    if (this.exitCode !== 0) return;
    const objects = await objectsNow(client, ['Service', 'Assignment', 'Node']);
    const service = objects.get('Service', name);
    const url =
      service && urlOf(service, { nodes: objects.of('Node'), assignments: objects.of('Assignment') });
    if (url === undefined) return;
    if (format === 'table' || format === 'wide') this.print(`${url}\n`);
  }

  /** Throws `USAGE`. */
  #programOf(given: string): Program {
    const { command, build } = this;
    const program = programAt(given, { command, build }, process.cwd()) ?? imageProgram(given);
    if (program === undefined) {
      throw new OrionError(
        'USAGE',
        `there is no service, file or folder "${given}": orion get services lists services`,
      );
    }
    return program;
  }
}

/** A word with a mistake in it looks like the name of an image: nothing is created where none could run. */
async function assertContainers(client: OrionClient, given: string): Promise<void> {
  const { items } = await client.listAll('nodes');
  if (items.length === 0 || items.some(({ status }) => status.runtimes.includes('container'))) return;
  const message = `no node runs containers, and there is no service or file "${given}": install podman or docker on a node to run this image`;
  throw new OrionError('CONFLICT', message);
}

async function serviceCalled(client: OrionClient, given: string): Promise<Service | undefined> {
  const name = serviceNameIn(given);
  if (name === undefined) return undefined;
  try {
    return await client.get('services', name);
  } catch (error) {
    if (isOrionError(error, 'NOT_FOUND')) return undefined;
    throw error;
  }
}

/** `3000` or `8080:80`. Throws `USAGE`. */
function publishedPort(text: string): PublishedPort {
  const [, outer, inner] = /^(\d{1,5})(?::(\d{1,5}))?$/.exec(text) ?? [];
  const ports = [outer, inner].flatMap((one) => (one === undefined ? [] : [Number(one)]));
  if (outer === undefined || !ports.every((one) => one >= 1 && one <= 65_535)) {
    throw new OrionError(
      'USAGE',
      `--port "${text}" is no port: write 3000, or 8080:80 for a program that listens on port 80`,
    );
  }
  return { outer: Number(outer), inner: inner === undefined ? undefined : Number(inner) };
}

/** Throws `USAGE`. */
function variablesIn(given: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    given.map((text) => {
      const at = text.indexOf('=');
      if (at < 1) throw new OrionError('USAGE', `--env "${text}": write KEY=value`);
      return [text.slice(0, at), text.slice(at + 1)];
    }),
  );
}
