// `orion init`: writes a commented orion.yaml for the project in this directory, for a template, or for a sample server.

import { Option } from 'clipanion';
import { appendFileSync, lstatSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { hasBuild, programsOf, summaryOf, textOfDraft } from '../../../importing/draft.ts';
import { passwordsIn } from '../../../importing/variable-values.ts';
import { present } from '../../../lib/assert.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { nameFrom } from '../../../model/names.ts';
import type { TemplateOptions } from '../../../model/templates/parts.ts';
import { passwordFile, Passwords } from '../../../model/templates/passwords.ts';
import { templateHostProblem, templates } from '../../../model/templates/templates.ts';
import { detectedIn, programAt } from '../../../project/detect/paths.ts';
import { processFileAt } from '../../../project/detect/process-files.ts';
import { isContainer, type Program } from '../../../project/detect/program.ts';
import { composeFileIn } from '../../../project/other-tools/compose/file-names.ts';
import { draftOfFile } from '../../../project/other-tools/convert-file.ts';
import { isSent } from '../../../project/sent-files.ts';
import { printable } from '../../../views/text.ts';
import { ClientCommand } from '../../orion-command.ts';
import { nodeSample } from '../../project/starters/node-sample.ts';
import { nodeTemplate } from '../../project/starters/node-template.ts';
import {
  manifestFor,
  sampleFile,
  sampleProgram,
  sampleServer,
} from '../../project/starters/project-manifest.ts';
import { schemaFile, schemaText } from '../inspect/schema.ts';

const fileName = 'orion.yaml';
const schemaComment = `# yaml-language-server: $schema=./${schemaFile}\n# Editors check this file against that schema. To update it: orion schema > ${schemaFile}\n`;
const ignoreFile = '.orionignore';
const templateNames = [...Object.keys(templates), 'node'].join(', ');

interface Result {
  readonly manifest: string;
  /** Whether the manifest contains passwords. */
  readonly isPrivate?: boolean;
  /** Further files, by name. */
  readonly files?: Readonly<Record<string, string>>;
  /** What follows "it runs". */
  readonly runs: string;
  /** What to do once it runs. */
  readonly next?: string;
}

export class InitCommand extends ClientCommand {
  static override paths = [['init']];
  static override usage = {
    category: 'This machine',
    description: `Write a commented ${fileName} for the project in this directory, or from a template.`,
    details: `It runs what \`orion start .\` would run. Only a directory without a project gets a small ${sampleFile}, too. The manifest refers editors to ${schemaFile}, which is written beside it. The passwords of a template are secrets if the current cluster is secure, and are otherwise written to ${passwordFile}, which is added to ${ignoreFile}. The command changes no other existing file, and never the cluster.`,
    examples: [
      ['For the project in this directory', '$0 init'],
      ['For a project that is not detected', "$0 init --build 'go build -o server .' --command ./server"],
      ['A database', '$0 init --template postgres'],
      [
        'An app with HTTPS that survives the loss of its machine',
        '$0 init --template gitea --host git.home.arpa --failover auto',
      ],
    ] as [string, string][],
  };

  template = Option.String('--template', {
    description: `One of ${templateNames} (a Node app with PostgreSQL)`,
  });
  host = Option.String('--host', {
    description: 'Serve the app of a template at https://HOST; needs a secure cluster',
  });
  failover = Option.String('--failover', {
    description:
      'If the node with the data of a template is lost: manual (default) waits; auto continues from the last copy, and loses later writes',
  });
  command = Option.String('--command', { description: 'Command to run in the directory' });
  build = Option.String('--build', { description: 'Shell command that prepares the files on each node' });

  protected override async run(): Promise<void> {
    for (const name of [fileName, 'orion.toml']) assertAbsent(name);
    const result = await (this.template === undefined
      ? this.#ofDirectory()
      : this.#ofTemplate(this.template));
    const files = { [fileName]: schemaComment + result.manifest, ...result.files };
    for (const file of Object.keys(files)) assertAbsent(file);
    for (const [file, text] of Object.entries(files)) {
      const isPrivate = file === passwordFile || result.isPrivate === true;
      writeFileSync(file, text, { flag: 'wx', mode: isPrivate ? 0o600 : 0o666 });
    }
    if (isAbsent(schemaFile)) writeFileSync(schemaFile, schemaText(), { flag: 'wx' });
    // An apply omits its `envFile`, but `orion start .` would send it.
    if (passwordFile in files && isSent(process.cwd(), resolve(passwordFile))) {
      appendFileSync(ignoreFile, `\n${passwordFile}\n`);
      this.say(`note: ${passwordFile} was added to ${ignoreFile}, so that it is never sent to the nodes`);
    }
    const written = new Intl.ListFormat('en-GB').format(Object.keys(files));
    this.print(`${written} written; it runs ${result.runs}. Next: orion apply -f ${fileName}\n`);
    if (result.next !== undefined) this.print(`Then: ${result.next}\n`);
  }

  async #ofDirectory(): Promise<Result> {
    if ((this.host ?? this.failover) !== undefined)
      throw new OrionError('USAGE', `--host and --failover need --template: choose one of ${templateNames}`);
    const file =
      (this.command ?? this.build) === undefined ? (composeFileIn('.') ?? processFileAt('.')) : undefined;
    const imported = file === undefined ? undefined : await this.#ofFile(file);
    if (imported !== undefined) return imported;
    const program = this.#program();
    if (program !== undefined) return { manifest: manifestFor(program, 1), runs: program.description };
    return {
      manifest: manifestFor(sampleProgram(ownName()), 2),
      files: { [sampleFile]: sampleServer },
      runs: sampleFile,
    };
  }

  /** Undefined if nothing in `file` can run, but the directory has a program. */
  async #ofFile(file: string): Promise<Result | undefined> {
    const draft = await draftOfFile(file, { environment: undefined, profiles: [], env: this.context.env });
    const program = detectedIn('.');
    if (program !== undefined && programsOf(draft).length === 0) {
      this.say(`note: ${file} is not used, because nothing in it can run: orion import ${file} says why`);
      return undefined;
    }
    for (const line of summaryOf(draft)) this.say(`note: ${printable(line)}`);
    if (program !== undefined && !hasBuild(draft))
      this.say(
        `note: ${fileName} does not run ${program.description}. To start that: orion start . --port PORT`,
      );
    const isPrivate = programsOf(draft).some(
      (one) => passwordsIn((one.get('env') ?? {}) as Record<string, string>).length > 0,
    );
    if (isPrivate) this.say(`note: ${fileName} contains passwords: keep it out of git`);
    return { manifest: textOfDraft(draft, file), isPrivate, runs: `what ${file} lists` };
  }

  async #ofTemplate(name: string): Promise<Result> {
    if (name === 'node') return this.#ofNodeTemplate();
    if (!isTemplate(name))
      throw new OrionError('USAGE', `there is no template "${name}": choose one of ${templateNames}`);
    if ((this.command ?? this.build) !== undefined) {
      throw new OrionError(
        'USAGE',
        `the template ${name} runs an image, so it has no --command and no --build`,
      );
    }
    const { description, servesHttp, write } = templates[name];
    if (this.host !== undefined && !servesHttp)
      throw new OrionError(
        'USAGE',
        `the template ${name} does not serve HTTP, so it has no --host: services reach it at ${name}.orion`,
      );
    const options = await this.#templateOptions();
    return { ...write(options), files: options.passwords.files(), runs: description };
  }

  async #ofNodeTemplate(): Promise<Result> {
    const detected = this.#program();
    const own = detected?.asProcess ?? detected;
    if (own !== undefined && isContainer(own))
      throw new OrionError(
        'USAGE',
        'the template node runs a process: add --command, or leave out --template',
      );
    const { program, files } = own === undefined ? nodeSample(ownName()) : { program: own, files: {} };
    const options = await this.#templateOptions();
    return {
      ...nodeTemplate(program, options),
      files: { ...files, ...options.passwords.files() },
      runs: `${program.description} and PostgreSQL`,
    };
  }

  async #templateOptions(): Promise<TemplateOptions> {
    const { failover = 'manual' } = this;
    if (failover !== 'manual' && failover !== 'auto')
      throw new OrionError('USAGE', `--failover must be manual or auto, not "${failover}"`);
    const host = this.host?.toLowerCase();
    const problem = host === undefined ? undefined : templateHostProblem(host);
    if (problem !== undefined) throw new OrionError('USAGE', `--host: ${problem}`);
    const isSecure = await this.#isSecure();
    if (!isSecure && host !== undefined)
      throw new OrionError(
        'USAGE',
        '--host needs a secure cluster for its certificate, and none was found: select one with --context, or leave out --host',
      );
    if (!isSecure)
      this.say(
        `note: no secure cluster was found, so the passwords are in ${passwordFile}: keep it out of git`,
      );
    return { passwords: new Passwords({ areSecrets: isSecure }), host, failover };
  }

  /** Undefined in a directory without a project. Throws `USAGE` with a hint for one that is not recognised. */
  #program(): Program | undefined {
    const { command, build, template } = this;
    if (command === undefined && build === undefined && !hasProject()) return undefined;
    const typed = template === undefined ? 'orion init' : `orion init --template ${template}`;
    return present(programAt('.', { command, build, typed }, process.cwd()), 'the working directory exists');
  }

  async #isSecure(): Promise<boolean> {
    try {
      return (await this.client().security()).mode === 'locked';
    } catch (error) {
      // A cluster that the user names must respond. An old one has no such route.
      const isNamed = (this.peers ?? this.contextName ?? this.cluster) !== undefined;
      if (isOrionError(error, 'NOT_FOUND') || (isOrionError(error, 'UNREACHABLE') && !isNamed)) return false;
      throw error;
    }
  }
}

const isTemplate = (name: string): name is keyof typeof templates => Object.hasOwn(templates, name);

const ownName = (): string => nameFrom(basename(process.cwd()));

/** Hidden files, notes and a licence are in new repositories, too. */
const hasProject = (): boolean =>
  readdirSync('.').some((name) => !/^\.|^(?:readme|licen[cs]e|copying)\b|\.(?:md|log)$/i.test(name));

const isAbsent = (file: string): boolean => lstatSync(file, { throwIfNoEntry: false }) === undefined;

function assertAbsent(file: string): void {
  if (isAbsent(file)) return;
  throw new OrionError('CONFLICT', `${file} already exists; move it away to create a new one`);
}
