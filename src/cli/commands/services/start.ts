// `orion start NAME|FILE|DIR|IMAGE`: runs a stopped service again, or something new without a manifest.

import { Option } from 'clipanion';
import { existsSync, statSync } from 'node:fs';
import type { OrionClient } from '../../../client/index.ts';
import { hasBuild } from '../../../importing/draft.ts';
import { OrionError } from '../../../lib/errors.ts';
import { withRoutesOfFile } from '../../../model/manifest/single.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { imageProgram } from '../../../project/detect/images.ts';
import { startedJob } from '../../../project/detect/job.ts';
import { hasSameOrigin } from '../../../project/detect/origin.ts';
import { detectedIn, programAt } from '../../../project/detect/paths.ts';
import { processFileAt } from '../../../project/detect/process-files.ts';
import type { Program } from '../../../project/detect/program.ts';
import { startedService } from '../../../project/detect/service.ts';
import { ManifestFiles } from '../../../project/manifest-file.ts';
import { isCompose } from '../../../project/other-tools/compose/file-names.ts';
import { draftOfFile } from '../../../project/other-tools/convert-file.ts';
import { parseCount, parsePublishedPort, parseVariables } from '../../arguments.ts';
import { listItems } from '../../connection/endpoints.ts';
import { exitInterrupted } from '../../exit.ts';
import { nameOfKind, objectName } from '../../kinds.ts';
import { adaptProgram, hasEngine } from '../../project/adapt-program.ts';
import { maybeStartApps } from '../apps/actions.ts';
import { findObject } from '../inspect/observe.ts';
import { applyFiles, applyViews, warningsOf } from './apply.ts';
import { ImportingCommand, type ImportRequest } from './importing-command.ts';
import { serviceNameIn, writeServices } from './service-writes.ts';
import { changedServices } from './trace-ids.ts';

export class StartCommand extends ImportingCommand {
  static override paths = [['start']];
  static override usage = {
    category: 'Apps',
    description:
      'Start a stopped service, or run a program, directory, image or Compose file without a manifest.',
    details:
      'NAME is looked up as a service, then as a file or directory, then as an app, then as a container image. A directory is uploaded to the nodes, which build its Dockerfile or else install its packages. Starting the same path again deploys the changed files and keeps replicas, variables and ports. A service or project that was started from another directory or image is replaced only if `--name` names it. A Compose file, or a directory that has one, is imported as by `orion import` and applied; a secure cluster stores its passwords as secrets. The directories and Compose volumes of a new app become volumes with their data, so that it survives the loss of its machine. An ecosystem file of PM2 or a Procfile is imported and applied, too. `orion export` prints the manifest.',
    examples: [
      ['Run an app on port 3000 of every node', '$0 start app.js --port 3000'],
      ['Run two replicas of the project in this directory', '$0 start . --replicas 2'],
      ['Run an image that listens on port 80', '$0 start nginx:alpine --port 8080:80'],
      ['Run a Compose app, with the data that it has under Compose', '$0 start compose.yaml'],
      ['Keep its directories on this machine', '$0 start compose.yaml --no-protect'],
      ['Run any other command', "$0 start ./api --command 'python3 api.py' --port 8000"],
      ['Run a job every night at 03:00', '$0 start backup.js --every "0 3 * * *"'],
      ['Start a stopped service', '$0 start hello'],
      ['Start a stopped app', '$0 start app/photos'],
    ] as [string, string][],
  };

  names = Option.Rest({ name: 'NAME|FILE|DIR|IMAGE', required: 1 });
  name = Option.String('--name', {
    description: 'Name of the service or imported project (default: from the file, directory or image)',
  });
  port = Option.String('--port', {
    description: 'Port to publish on every node; add :PORT if the program listens on a fixed port',
  });
  replicas = Option.String('--replicas', { description: 'Number of replicas (default: 1)' });
  env = Option.Array('-e,--env', { description: 'Variable, as KEY=value; may be repeated' });
  command = Option.String('--command', { description: 'Command to run in the directory' });
  build = Option.String('--build', { description: 'Shell command that prepares the files on each node' });
  every = Option.Array('--every', {
    description: 'Run it as a job on this cron schedule, such as "0 3 * * *" or @hourly; may be repeated',
  });
  timeZone = Option.String('--time-zone', {
    description: 'Time zone of --every (default: that of this machine)',
  });
  profiles = Option.Array('--profile', [], { description: 'Compose profile to include; may be repeated' });
  envFiles = Option.Array('--env-file', {
    description: 'Variables for Compose, instead of .env; may be repeated',
  });
  prune = Option.Boolean('--prune', false, {
    description: 'Delete what the imported file no longer lists; volumes stay',
  });
  protect = Option.Boolean('--protect', {
    description:
      'Turn the directories of a Compose app into volumes (default for a new app); `--no-protect` keeps them on their node. Later starts remember either',
  });
  move = Option.Boolean('--move', false, {
    description:
      'Rename the directories of a Compose app into volumes instead of copying them, where possible',
  });
  yes = Option.Boolean('--yes', false, {
    description:
      'Do not ask: protect as planned, and start a file that needs edits, empties values or replaces mounts',
  });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const client = this.client();
    const [first = ''] = this.names;
    const isForCompose = this.protect !== undefined || this.move;
    if (isForCompose && (this.every !== undefined || !isCompose(first)))
      throw new OrionError(
        'USAGE',
        '--protect, --no-protect and --move are for Compose files: name the file, as in orion start compose.yaml',
      );
    if (isForCompose) return this.#protect(client, first);
    if (this.every !== undefined) return this.#startJob(client, first, this.every);
    if (this.timeZone !== undefined)
      throw new OrionError('USAGE', '--time-zone needs a schedule: add --every');
    const wishes = this.#wishes();
    const service = await findObject(client, 'services', serviceNameIn(first) ?? '');
    if (service === undefined && (await this.#isCompose(client, first))) return this.#startCompose(client);
    if (this.profiles.length > 0 || this.envFiles !== undefined) {
      throw new OrionError('USAGE', '--profile and --env-file are for Compose files');
    }
    const isNew = service === undefined && this.names.length === 1;
    const file = isNew ? await this.#processFile(client, first) : undefined;
    if (file !== undefined) {
      const cluster = { isSecure: (await client.security()).mode === 'locked' };
      const options = { name: this.name, environment: undefined, profiles: [], env: this.context.env };
      const draft = await draftOfFile(file, { ...options, cluster });
      return this.startImported(
        client,
        { ...draft, name: this.#nameOf(draft), files: [file] },
        this.#request,
      );
    }
    if (this.prune)
      throw new OrionError('USAGE', '--prune is for Compose files, ecosystem files and Procfiles');
    const mayBeApp = wishes.length === 0 && (service === undefined || this.names.length > 1);
    const started = mayBeApp ? await maybeStartApps(client, this.names) : undefined;
    if (started !== undefined) return this.showAppOutcome(client, started);
    if (isNew) return this.#startNew(client, first);
    if (wishes.length > 0) {
      const message = `${objectName('service', first)} already exists, and ${wishes.join(', ')} would change it: orion edit service ${first}, or start a path again, such as ./${first}`;
      throw new OrionError('USAGE', message);
    }
    const services = await writeServices(client, this.names, async (name) => client.start(name));
    const names = services.map(({ metadata }) => metadata.name);
    const wasRunning =
      names.length === 1 &&
      service?.spec.stopped !== true &&
      service?.status.revision === services[0]?.status.revision;
    const outcome = wasRunning
      ? `was not stopped: orion restart ${names[0] ?? ''} replaces its replicas`
      : 'started';
    const objects = names.map((name) => objectName('service', name));
    await this.showOutcome(services, objects, outcome);
    if (this.follows) await this.follow(client, names);
  }

  /** The user means the Compose file, even if a service has the name of its directory. */
  async #protect(client: OrionClient, path: string): Promise<void> {
    if (await this.#isCompose(client, path)) return this.#startCompose(client);
    throw new OrionError('USAGE', `${path} runs as a single program: --protect is for its Compose file`);
  }

  get #request(): ImportRequest {
    return { paths: this.names, isNamed: this.name !== undefined, prune: this.prune, yes: this.yes };
  }

  /** The given options that apply only to a new program. */
  #wishes(): readonly string[] {
    const { name, port, replicas, env, command, build } = this;
    const given = { name, port, replicas, env, command, build };
    return Object.entries(given).flatMap(([option, value]) => (value === undefined ? [] : [`--${option}`]));
  }

  async #isCompose(client: OrionClient, path: string): Promise<boolean> {
    if (!isCompose(path)) return false;
    if (statSync(path).isDirectory()) return !(await this.#staysProgram(client, path));
    const wishes = this.#programWishes();
    if (wishes.length === 0) return true;
    throw new OrionError(
      'USAGE',
      `${wishes.join(', ')} cannot change a Compose app: edit ${path}, or its .env`,
    );
  }

  /** The ecosystem file or Procfile to import. */
  async #processFile(client: OrionClient, path: string): Promise<string | undefined> {
    const file = processFileAt(path);
    if (file === undefined) return undefined;
    if (file !== path) return (await this.#staysProgram(client, path)) ? undefined : file;
    const wishes = this.#programWishes();
    if (wishes.length === 0) return file;
    const message = `${wishes.join(', ')} cannot change what ${path} lists: edit it, or the result of orion import ${path}`;
    throw new OrionError('USAGE', message);
  }

  #programWishes(): readonly string[] {
    return this.#wishes().filter((option) => option !== '--name');
  }

  /** A directory stays a single program if options describe one, or if it was started as one before. */
  async #staysProgram(client: OrionClient, directory: string): Promise<boolean> {
    if (this.#programWishes().length > 0) return true;
    const program = detectedIn(directory);
    if (program === undefined) return false;
    const existing = await findObject(client, 'services', this.name ?? program.name);
    return existing !== undefined && hasSameOrigin(existing, program);
  }

  async #startCompose(client: OrionClient): Promise<void> {
    const { names, name, profiles, envFiles, context } = this;
    const [first = ''] = names;
    const options = { name, profiles, envFiles, env: context.env, isExact: names.length > 1 };
    const { ComposeStart, Detached } = await import('./start-compose.ts');
    const { protect, move, yes } = this;
    const compose = await ComposeStart.read(
      client,
      { paths: names, options, protect, move, yes },
      this.terminal,
    );
    const { draft } = compose;
    const program = detectedIn(first);
    if (program !== undefined && draft.services.length === 0) {
      this.say(
        `note: the Compose file is not used, because nothing in it can run: orion import ${first} says why`,
      );
      return this.#startNew(client, first);
    }
    if (program?.asProcess !== undefined && hasBuild(draft) && !(await hasEngine(client))) {
      this.say('note: the Compose file is not used, because no node has a container engine');
      return this.#startNew(client, first);
    }
    if (program !== undefined && !hasBuild(draft)) {
      this.say(
        `note: this starts the services of the Compose file, not ${program.description}. To start that: orion start ${first} --port PORT`,
      );
    }
    try {
      await compose.plan();
      const isNamed = name !== undefined || draft.exported !== undefined;
      await this.startImported(client, compose.draft, { ...this.#request, isNamed }, compose);
    } catch (error) {
      if (!(error instanceof Detached)) throw error;
      this.exitCode = exitInterrupted;
      this.say('detached; the copy continues. Run the same command again to finish.');
    }
  }

  async #startNew(client: OrionClient, given: string): Promise<void> {
    const isJob =
      !existsSync(given) &&
      this.name === undefined &&
      (await findObject(client, 'jobs', nameOfKind('Job', given) ?? given));
    if (isJob) throw new OrionError('USAGE', `${given} is a job: orion run ${given} starts a run`);
    const detected = this.#programOf(given);
    const name = this.#nameOf(detected);
    const publish = this.port === undefined ? undefined : parsePublishedPort(this.port, '--port');
    const replicas = this.replicas === undefined ? undefined : parseCount(this.replicas, '--replicas');
    const env = parseVariables(this.env ?? []);
    const existing = await findObject(client, 'services', name);
    this.#assertReplaceable(given, detected, existing);
    const program = await adaptProgram(client, detected, existing);
    const { manifest, notes } = startedService(program, { name, publish, replicas, env }, existing);
    this.say(`${objectName('service', name)} runs ${program.description}`);
    for (const note of notes) this.say(`note: ${note}`);
    const whole = existing && withRoutesOfFile(manifest, existing, await listItems(client, 'routes'));
    const files = await ManifestFiles.of(whole ?? manifest, this.context);
    const response = await applyFiles(client, files, { stderr: this.context.stderr });
    if (existing?.spec.stopped === true) await client.start(name);
    await this.show(response, applyViews);
    await this.retryFailed(client, response);
    this.warn(warningsOf(response, files).filter((warning) => !warning.includes('stays so')));
    await this.sayTraces(client, changedServices(response));
    if (this.wait !== false) {
      await this.follow(client, [name]);
      await this.printUrls(client, [name], { orReplica: true });
    }
    await this.saySurvival(client, name);
  }

  async #startJob(client: OrionClient, given: string, schedule: readonly string[]): Promise<void> {
    if (this.names.length > 1)
      throw new OrionError('USAGE', 'give one program, and put the schedule in quotes: --every "0 3 * * *"');
    if (this.port !== undefined || this.replicas !== undefined) {
      throw new OrionError('USAGE', '--every makes a job, which has no --port and no --replicas');
    }
    const detected = this.#programOf(given);
    const name = this.#nameOf(detected);
    const existing = await findObject(client, 'jobs', name);
    const wishes = { name, schedule, timeZone: this.timeZone, env: parseVariables(this.env ?? []) };
    startedJob(detected, wishes, existing); // Usage errors come before conflicts with the cluster.
    this.#assertReplaceable(given, detected, existing);
    const program = await adaptProgram(client, detected, existing);
    const { manifest, timeZone } = startedJob(program, wishes, existing);
    this.say(
      `${objectName('job', name)} runs ${program.description} at ${schedule.join('; ')} (${timeZone})`,
    );
    for (const note of program.notes) this.say(`note: ${note}`);
    const files = await ManifestFiles.of(manifest, this.context);
    const response = await applyFiles(client, files, { stderr: this.context.stderr });
    await this.show(response, applyViews);
    this.warn(warningsOf(response, files));
    this.say(`to try it now: orion run ${name} -f`);
  }

  /** Throws `CONFLICT` if `program` may not replace `existing`. */
  #assertReplaceable(given: string, program: Program, existing: Service | Job | undefined): void {
    if (existing === undefined) return;
    const { name, owner = name } = existing.metadata;
    if (owner !== name) {
      const message = `${objectName(existing.kind, name)} belongs to the manifest "${owner}": apply that, or choose another name with --name`;
      throw new OrionError('CONFLICT', message);
    }
    if (this.name === undefined && !hasSameOrigin(existing, program)) {
      const message = `${objectName(existing.kind, name)} exists, and was not started from "${given}": choose another name with --name, or replace it with --name ${name}`;
      throw new OrionError('CONFLICT', message);
    }
  }

  /** Throws `USAGE`. */
  #nameOf(detected: { readonly name: string }): string {
    const name = this.name ?? detected.name;
    if (!namePattern.test(name)) throw new OrionError('USAGE', `--name "${name}": ${nameRule}`);
    return name;
  }

  /** Throws `USAGE`. */
  #programOf(given: string): Program {
    const { command, build } = this;
    const program = programAt(given, { command, build }, process.cwd()) ?? imageProgram(given);
    if (program === undefined) {
      throw new OrionError(
        'USAGE',
        `there is no service, file or directory "${given}": orion get services lists services`,
      );
    }
    return program;
  }
}
