// `orion target add NAME REPOSITORY`: sets up a backup target without a manifest.
//
// A1. It only creates: no target and no secret is replaced.
// A2. A failure removes what it has made, except a password that the location may have got.
// A3. Without a given password, it tries those that earlier targets and attempts of this name have left.
// A4. If the target exists with this repository, it only does the remaining steps. So the same command finishes an interrupted one.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { randomSecret } from '../../../lib/random-secret.ts';
import { freeName, namePattern, nameRule } from '../../../model/names.ts';
import type { BackupTarget } from '../../../model/objects.ts';
import { setupOwner } from '../../../model/volumes/target-logins.ts';
import { defaultTargetOf } from '../../../model/volumes/targets.ts';
import { printable } from '../../../views/text.ts';
import { exitFailed } from '../../exit.ts';
import { readCredentials, readPassword } from '../../install/target-secrets.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { backUpState } from '../cluster/cluster-backup.ts';
import { makeFirstBackups } from './first-backups.ts';
import { coverageText } from './target-default.ts';

/** Leaves space for the suffixes of its secrets. */
const nameCharsMax = 40;

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const wrongPassword = /the secret "[^"]+" is not the password of .*/;

/** The location has backups with another password. */
class WrongPassword extends OrionError {}

interface Made {
  readonly collection: 'secrets' | 'backuptargets';
  readonly name: string;
}

export class TargetAddCommand extends OutputCommand {
  static override paths = [['target', 'add']];
  static override usage = {
    category: 'Volumes',
    description: 'Add a backup target, test it, and make the first backups.',
    details:
      "REPOSITORY is a directory that exists, or a location of restic. The first target becomes the default, which gets all volumes without `backup`. The command asks for credentials that are not in restic's variables, such as AWS_ACCESS_KEY_ID. It makes a password unless RESTIC_PASSWORD has one. If the test fails, the target is not saved. After an interruption, run the same command again.",
    examples: [
      ['Back up every app to a bucket', '$0 target add offsite s3:https://s3.example.org/orion'],
      ['Use backups that exist', '$0 target add nas /mnt/nas/orion --password-file restic-key'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  repository = Option.String({ name: 'REPOSITORY' });
  isDefault = Option.Boolean('--default', false, {
    description: 'Make it the default in place of another target',
  });
  credentials = Option.String('--credentials', { description: 'File with lines NAME=VALUE' });
  passwordFile = Option.String('--password-file', {
    description: 'File with the password of the backups that are there',
  });
  node = Option.String('--node', {
    description: 'The only node that sees the target (default: two nodes must see a path)',
  });

  protected override async run(): Promise<void> {
    const { name } = this;
    const client = this.client();
    const targets = await this.#assertAddable(client);
    const hasDefault = defaultTargetOf(targets) !== undefined;
    const existing = targets.find(({ metadata }) => metadata.name === name);
    const nodes = await (existing === undefined ? this.#add(client) : this.#resume(client, existing));
    const target = await (this.isDefault ? client.setDefaultTarget(name) : client.get('backuptargets', name));
    await this.showOutcome(
      target,
      [objectName('backuptarget', name)],
      `added, and works on ${nodes.join(', ')}`,
    );
    await this.readVolumeNames();
    if (target.status.isDefault === true) this.say(await coverageText(client));
    else if (!hasDefault)
      this.say(`No volume is backed up to it yet: \`orion target default ${name}\` sends all.`);
    const isComplete = await makeFirstBackups(client, name, (line) => this.say(line));
    if (!isComplete) this.exitCode = exitFailed;
    await this.#backUpState(client);
    this.say('Without its password, no backup can be read. Print it, with all else that a recovery needs:');
    this.say('  orion cluster recovery-sheet');
  }

  /** Returns the targets that exist. */
  async #assertAddable(client: OrionClient): Promise<readonly BackupTarget[]> {
    const { name } = this;
    if (!namePattern.test(name) || name.length > nameCharsMax)
      throw new OrionError(
        'USAGE',
        `the name "${name}": ${nameRule}, and here at most ${nameCharsMax} characters`,
      );
    const { items } = await client.listAll('backuptargets');
    const existing = items.find(({ metadata }) => metadata.name === name);
    const twin = items.find(({ spec }) => withoutSlash(spec.repository) === withoutSlash(this.repository));
    if (existing !== undefined && existing === twin) return items; // A4
    if (existing !== undefined)
      throw new OrionError(
        'CONFLICT',
        `The backup target "${name}" exists already, and keeps its password: choose another name, or run \`orion target default ${name}\`.`,
      );
    if (twin !== undefined)
      throw new OrionError(
        'CONFLICT',
        `The backup target "${twin.metadata.name}" has this repository already.`,
      );
    return items;
  }

  /** A4. Returns the nodes that can use it. */
  #resume(client: OrionClient, { spec }: BackupTarget): Promise<readonly string[]> {
    this.say(
      `note: it exists already, and keeps its credentials and the password in secret/${spec.password}. For others, first run \`orion delete backuptarget ${this.name}\`.`,
    );
    return this.#test(client, 'does not work');
  }

  /** Returns the nodes that can use it. */
  async #add(client: OrionClient): Promise<readonly string[]> {
    const { name, repository, context } = this;
    const given = readPassword(context, this.passwordFile);
    const credentials = await readCredentials(context, repository, this.credentials);
    const taken = (await client.listAll('secrets')).items.map(({ metadata }) => metadata.name);
    const isOfName = (secret: string): boolean =>
      new RegExp(`^${name}-backup-password(-\\d+)?$`).test(secret);
    const left = given === undefined ? taken.filter(isOfName) : [];
    for (const secret of left) {
      this.say(
        `note: trying the password in secret/${secret}, which exists already; --password-file sets another`,
      );
      try {
        return await this.#attempt(client, { password: { secret }, credentials, taken }); // A3
      } catch (error) {
        if (!(error instanceof WrongPassword) || secret === left.at(-1)) throw error;
      }
    }
    const value = given ?? randomSecret({ random: 32 });
    return this.#attempt(client, { password: { value }, credentials, taken });
  }

  /** Saves and tests the target. `taken`: the names of all secrets. */
  async #attempt(
    client: OrionClient,
    given: {
      readonly password: { readonly secret: string } | { readonly value: string };
      readonly credentials: string | undefined;
      readonly taken: readonly string[];
    },
  ): Promise<readonly string[]> {
    const { name } = this;
    const made: Made[] = [];
    const create = async (usual: string, value: string): Promise<string> => {
      const secret = freeName(usual, given.taken);
      await client.putSecret(secret, value, { ifNoneMatch: true });
      made.push({ collection: 'secrets', name: secret });
      return secret;
    };
    let kept: string | undefined;
    try {
      const password =
        'secret' in given.password
          ? given.password.secret
          : await create(`${name}-backup-password`, given.password.value);
      const credentials =
        given.credentials && (await create(`${name}-backup-credentials`, given.credentials));
      await this.#save(client, password, credentials);
      made.push({ collection: 'backuptargets', name });
      kept = password; // A2
      return await unlessInterrupted(
        this.#test(client, 'was not added').catch(async (error: unknown) => {
          // Nothing is written to a target without an identity.
          const { identity } = (await client.get('backuptargets', name)).status;
          if (error instanceof WrongPassword || (identity === undefined && isOrionError(error, 'CONFLICT')))
            kept = undefined;
          throw error;
        }),
      );
    } catch (error) {
      if (kept !== undefined)
        this.say(
          `note: secret/${kept} stays, since the location may have that password by now. The same command uses it again.`,
        );
      await this.#remove(
        client,
        made.filter((one) => one.collection !== 'secrets' || one.name !== kept),
      );
      throw error;
    }
  }

  async #save(client: OrionClient, password: string, credentials: string | undefined): Promise<void> {
    const { name, repository } = this;
    const spec = { backupTargets: [{ name, repository, password, credentials }] };
    const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: setupOwner }, spec };
    try {
      await client.apply(JSON.stringify(manifest), { format: 'json' });
    } catch (error) {
      if (!isOrionError(error) || error.issues.length === 0) throw error;
      // The user never sees the manifest, so a path in it would not help.
      const problems = error.issues.map(({ path, message }) => `${path.split('.').at(-1)}: ${message}`);
      throw new OrionError('USAGE', problems.join('; '), { cause: error });
    }
  }

  /** Returns the nodes that can use it. Throws CONFLICT if there is none. */
  async #test(client: OrionClient, failure: string): Promise<readonly string[]> {
    const { name, node } = this;
    this.say(`testing ${objectName('backuptarget', name)}`);
    const { nodes, problems, warnings = [] } = await client.testTarget(name, { isNew: true, node });
    // The usual hints are for a target that stays.
    const reasons = problems.map((problem) =>
      problem
        .replace(`run \`orion target accept ${name} --node`, 'add `--node')
        .replace(/, or if the target was replaced.*/, '')
        .replace(
          wrongPassword,
          'it has backups with another password: pass that with --password-file, use the name that its target had in this cluster, or choose an empty location. If only its `_password` has another one, delete that directory',
        ),
    );
    const Failure = problems.some((one) => wrongPassword.test(one)) ? WrongPassword : OrionError;
    if (nodes.length === 0) throw new Failure('CONFLICT', `The target ${failure}: ${reasons.join('; ')}.`);
    for (const warning of [...reasons, ...warnings]) this.say(`warning: ${printable(warning)}`);
    return nodes;
  }

  async #remove(client: OrionClient, made: readonly Made[]): Promise<void> {
    for (const { collection, name } of made.toReversed()) {
      await (collection === 'backuptargets' ? client.setDefaultTarget(name, false) : Promise.resolve())
        .then(() => client.delete(collection, name))
        .catch((error: unknown) =>
          this.say(`warning: \`orion delete ${collection} ${name}\` failed: ${messageOf(error)}`),
        );
    }
  }

  async #backUpState(client: OrionClient): Promise<void> {
    const error = await backUpState(client).then(({ status }) => {
      const copy = status.copies.find(({ kind, name }) => kind === 'target' && name === this.name);
      return copy?.state === 'stored' ? undefined : (copy?.error ?? 'it was not stored');
    }, messageOf);
    if (error === undefined) return this.say("It has a backup of the cluster's state.");
    this.say(
      printable(`the cluster's state was not backed up to it: ${error}; run \`orion cluster backup\``),
    );
    this.exitCode = exitFailed;
  }
}

/** A test may take minutes. Ctrl-C then counts as its failure. */
function unlessInterrupted<Result>(work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const interrupt = (): void =>
      reject(new OrionError('CONFLICT', 'The target was not added: interrupted.'));
    for (const signal of signals) process.once(signal, interrupt);
    void work.then(resolve, reject).finally(() => signals.map((signal) => process.off(signal, interrupt)));
  });
}

const withoutSlash = (repository: string): string => repository.replace(/\/+$/, '');
