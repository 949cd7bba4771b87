// `orion target add NAME REPOSITORY`: sets up a backup target without a manifest.
//
// It only creates: no target and no secret is replaced. So a failure can remove all that it has made.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { randomSecret } from '../../../lib/random-secret.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import { setupOwner } from '../../../model/volumes/target-logins.ts';
import { defaultTargetLevel, defaultTargetOf } from '../../../model/volumes/targets.ts';
import { printable } from '../../../views/text.ts';
import { exitFailed } from '../../exit.ts';
import { readCredentials, readPassword } from '../../install/target-secrets.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { backUpState } from '../cluster/cluster-backup.ts';
import { coverageText } from './target-default.ts';

/** Leaves space for the suffixes of its secrets. */
const nameCharsMax = 40;

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

interface Made {
  readonly collection: 'secrets' | 'backuptargets';
  readonly name: string;
}

export class TargetAddCommand extends OutputCommand {
  static override paths = [['target', 'add']];
  static override usage = {
    category: 'Volumes',
    description: 'Add a backup target, test it, and back up the state of the cluster to it.',
    details:
      "REPOSITORY is a directory, or a location of restic. The command asks for credentials that are not in restic's variables, such as AWS_ACCESS_KEY_ID. It makes a password unless RESTIC_PASSWORD has one. If the test fails, nothing is saved.",
    examples: [
      ['Back up every app to a bucket', '$0 target add offsite s3:https://s3.example.org/orion --default'],
      ['Use backups that exist', '$0 target add nas /mnt/nas/orion --password-file restic-key'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  repository = Option.String({ name: 'REPOSITORY' });
  isDefault = Option.Boolean('--default', false, {
    description: 'Back up all volumes without `backup` to it',
  });
  credentials = Option.String('--credentials', { description: 'File with lines NAME=VALUE' });
  passwordFile = Option.String('--password-file', {
    description: 'File with the password of the backups that are there',
  });
  node = Option.String('--node', {
    description: 'The only node that sees the target (default: two nodes must see a path)',
  });

  protected override async run(): Promise<void> {
    const { name, repository, context } = this;
    const client = this.client();
    const hasDefault = await this.#assertAddable(client);
    const password = readPassword(context, this.passwordFile);
    const credentials = await readCredentials(context, repository, this.credentials);
    const made: Made[] = [];
    let nodes: readonly string[];
    try {
      await this.#save(client, { password, credentials }, made);
      this.say(`testing ${objectName('backuptarget', name)}`);
      nodes = await unlessInterrupted(this.#test(client));
    } catch (error) {
      await this.#remove(client, made);
      throw error;
    }
    const target = await (this.isDefault ? client.setDefaultTarget(name) : client.get('backuptargets', name));
    await this.showOutcome(
      target,
      [objectName('backuptarget', name)],
      `added, and works on ${nodes.join(', ')}`,
    );
    if (this.isDefault) this.say(await coverageText(client));
    else if (!hasDefault)
      this.say(`No volume is backed up to it yet: \`orion target default ${name}\` sends all.`);
    await this.#backUpState(client);
    this.say('Without its password, no backup can be read. Print it, with all else that a recovery needs:');
    this.say('  orion cluster recovery-sheet');
  }

  /** Returns whether the cluster has a default target. */
  async #assertAddable(client: OrionClient): Promise<boolean> {
    const { name } = this;
    if (!namePattern.test(name) || name.length > nameCharsMax)
      throw new OrionError(
        'USAGE',
        `the name "${name}": ${nameRule}, and here at most ${nameCharsMax} characters`,
      );
    if (((await client.cluster()).level?.active ?? 1) < defaultTargetLevel)
      throw new OrionError('CONFLICT', 'This needs orion 0.5.0 on all machines: see `orion cluster status`.');
    const { items } = await client.listAll('backuptargets');
    const existing = items.find(({ metadata }) => metadata.name === name);
    if (existing !== undefined)
      throw new OrionError(
        'CONFLICT',
        `The backup target "${name}" exists already, and keeps its password: choose another name, or run \`orion target default ${name}\`.`,
      );
    const twin = items.find(({ spec }) => withoutSlash(spec.repository) === withoutSlash(this.repository));
    if (twin !== undefined)
      throw new OrionError(
        'CONFLICT',
        `The backup target "${twin.metadata.name}" has this repository already.`,
      );
    return defaultTargetOf(items) !== undefined;
  }

  async #save(
    client: OrionClient,
    given: Readonly<Record<'password' | 'credentials', string | undefined>>,
    made: Made[],
  ): Promise<void> {
    const { name, repository } = this;
    const taken = new Set((await client.listAll('secrets')).items.map(({ metadata }) => metadata.name));
    const create = async (usual: string, value: string): Promise<string> => {
      let secret = usual;
      for (let number = 2; taken.has(secret); number += 1) secret = `${usual}-${number}`;
      await client.putSecret(secret, value, { ifNoneMatch: true });
      made.push({ collection: 'secrets', name: secret });
      return secret;
    };
    const usual = `${name}-backup-password`;
    // A deleted target of this name has left it, and it opens the backups of that one.
    const isLeft = given.password === undefined && taken.has(usual);
    if (isLeft) this.say(`note: the password is that in secret/${usual}`);
    const password = isLeft ? usual : await create(usual, given.password ?? randomSecret({ random: 32 }));
    const credentials = given.credentials && (await create(`${name}-backup-credentials`, given.credentials));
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
    made.push({ collection: 'backuptargets', name });
  }

  /** Returns the nodes that can use it. Throws CONFLICT if there is none. */
  async #test(client: OrionClient): Promise<readonly string[]> {
    const { name, node } = this;
    if (node !== undefined) await client.acceptTarget(name, node);
    const { nodes, problems, warnings = [] } = await client.testTarget(name, { isNew: true });
    // The usual hints are for a target that stays.
    const reasons = problems.map((problem) =>
      problem
        .replace(`run \`orion target accept ${name} --node`, 'add `--node')
        .replace(/, or if the target was replaced.*/, '')
        .replace(
          /the secret "[^"]+" is not the password of .*/,
          'it has backups with another password: pass that with --password-file, or choose an empty location. If an earlier attempt has left a wrong one, delete `_password` there',
        ),
    );
    if (nodes.length === 0)
      throw new OrionError('CONFLICT', `The target was not added: ${reasons.join('; ')}.`);
    for (const warning of [...reasons, ...warnings]) this.say(`warning: ${printable(warning)}`);
    return nodes;
  }

  async #remove(client: OrionClient, made: readonly Made[]): Promise<void> {
    for (const { collection, name } of made.toReversed()) {
      await client
        .delete(collection, name)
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
