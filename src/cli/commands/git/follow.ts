// `orion git follow`: makes the cluster deploy each new commit of a repository.

import { Option } from 'clipanion';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { posix, resolve } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { gitLimits } from '../../../features/git/limits.ts';
import type { Repository, RepositoryBody } from '../../../features/git/schema.ts';
import { parseLifetime } from '../../../lib/duration.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { plainTokenWarning } from '../../../model/plain-tokens.ts';
import { parseVariables } from '../../arguments.ts';
import { confirm } from '../../confirm.ts';
import { listItems } from '../../connection/endpoints.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { findObject } from '../inspect/observe.ts';
import { deletionsBy, type FollowOptions, mergeOptions } from './follow-options.ts';

const attemptsMax = 5;

export class GitFollowCommand extends OutputCommand {
  static override paths = [['git', 'follow']];
  static override usage = {
    category: 'Apps',
    description: 'Deploy each new commit of a git repository.',
    details:
      'The cluster polls the repository, and deploys a commit by its orion.yaml, else by its Compose file, else as `orion start` would; later commits use the same files. NAME owns all that it deploys. Run the command again to change options: those that you omit stay.',
    examples: [
      ['Follow the default branch', '$0 git follow shop https://github.com/acme/shop.git'],
      [
        'A branch of a private repository',
        '$0 git follow shop git@github.com:acme/shop.git#live --credentials shop-key',
      ],
      ['Poll less often, and turn previews off', '$0 git follow shop --every 5m --unset previews'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  source = Option.String({ name: 'URL[#BRANCH]', required: false });
  directory = Option.String('--path', { description: 'Directory to deploy (default: the root)' });
  files = Option.Array('--file', {
    description:
      'Manifest, Compose file, Dockerfile, Procfile, package.json or index.html to deploy from; repeatable (default: detected once)',
  });
  every = Option.String('--every', { description: 'Time between polls, from 2s to 24h (default: 60s)' });
  credentials = Option.String('--credentials', { description: 'Secret with a token or a private SSH key' });
  variables = Option.Array('--env', {
    description: 'NAME=VALUE for its Compose file; repeatable',
  });
  prune = Option.Boolean('--prune', {
    description: 'Delete services and jobs that a commit no longer lists',
  });
  previews = Option.String('--previews', {
    description: 'Deploy previews of the branches that match this glob',
  });
  previewsMax = Option.String('--previews-max', {
    description: `Most previews at a time, up to ${gitLimits.previewsMax} (default: ${gitLimits.previewsDefault})`,
  });
  previewsExpire = Option.String('--previews-expire', {
    description: 'Remove a preview after this long without a commit (default: 7d)',
  });
  role = Option.String('--role', { description: 'developer (default), or admin for privileged services' });
  knownHosts = Option.String('--known-hosts', {
    description: 'File with SSH host keys (default: trust the first connection)',
  });
  serverCa = Option.String('--ca', {
    description: "File with the CA certificate of the repository's server",
  });
  forge = Option.String('--forge', {
    description: 'API for commit statuses: github, gitlab, gitea or none (default: detected)',
  });
  forgeUrl = Option.String('--forge-url', { description: 'Home page of the forge (default: from URL)' });
  unset = Option.Array('--unset', [], {
    description: 'Reset an option, such as previews, credentials or branch; repeatable',
  });
  unsetVariables = Option.Array('--unset-env', [], { description: 'Remove a variable; repeatable' });
  yes = Option.Boolean('--yes', false, {
    description: 'Do not ask before previews are deleted, or a token is sent over http://',
  });

  protected override async run(): Promise<void> {
    const options = await this.#options();
    const client = this.client();
    const before = await findObject(client, 'repositories', this.name);
    const { body, dropped } = mergeOptions(before?.spec, options);
    const exposure = plainTokenWarning(body, before?.spec);
    if (exposure !== undefined) await this.#confirm(`${exposure}, where others in the network can read it`);
    if (before !== undefined) await this.#confirmDeletions(client, before, body);
    const repository = await this.#put(
      client,
      before,
      exposure === undefined ? body : { ...body, allowHttp: true },
    );
    const { url, branch, role, paused } = repository.spec;
    const object = objectName('Repository', this.name);
    await this.showOutcome(repository, [object], `follows ${url}${branch === undefined ? '' : `#${branch}`}`);
    if (dropped.length > 0)
      this.say(
        `warning: the URL names another server, so this drops --${dropped.join(', --')}; pass again what that server needs`,
      );
    if (before?.spec.role === 'admin' && role !== 'admin' && this.role === undefined)
      this.say('warning: this change drops its role admin; an admin can grant it again with --role admin');
    this.say(
      paused
        ? `it is paused: orion git resume ${this.name}`
        : `wait for its deployment: orion git sync ${this.name}`,
    );
  }

  /** Never overwrites options that another user has changed since `before` was read. */
  async #put(client: OrionClient, before: Repository | undefined, body: RepositoryBody): Promise<Repository> {
    const repository = client.repository(this.name);
    if (before === undefined) return repository.follow(body, { ifNoneMatch: true });
    for (let attempt = 1; ; attempt += 1) {
      // Each deployment changes the version, but not the generation.
      const { metadata } = await client.get('repositories', this.name);
      if (metadata.uid !== before.metadata.uid || metadata.generation !== before.metadata.generation)
        throw new OrionError(
          'CONFLICT',
          `the repository ${this.name} was changed meanwhile: run the command again`,
        );
      try {
        return await repository.follow(body, { ifMatch: metadata.resourceVersion });
      } catch (error) {
        if (!isOrionError(error, 'PRECONDITION_FAILED') || attempt === attemptsMax) throw error;
      }
    }
  }

  async #confirmDeletions(client: OrionClient, before: Repository, body: RepositoryBody): Promise<void> {
    const consequence = deletionsBy(before, body, await listItems(client, 'volumes'), Date.now());
    if (consequence !== undefined) await this.#confirm(consequence);
  }

  async #confirm(consequence: string): Promise<void> {
    if (this.yes) this.say(`warning: ${consequence}`);
    else await confirm(this.context, consequence);
  }

  /** The peer validates the values. */
  async #options(): Promise<FollowOptions> {
    const { source, every, previewsMax: max, previewsExpire: expire, unset, unsetVariables } = this;
    const everySeconds = every === undefined ? undefined : secondsOf(every, '--every');
    if (
      everySeconds !== undefined &&
      (everySeconds < gitLimits.everySecondsMin || everySeconds > gitLimits.everySecondsMax)
    )
      throw new OrionError('USAGE', '--every must be at least 2s and at most 24h');
    const given = {
      ...(source !== undefined && parseSource(source)),
      path: this.directory,
      files: this.files?.map((file) => posix.normalize(file)),
      everySeconds,
      variables: this.variables && parseVariables(this.variables, '--env'),
      credentials: this.credentials,
      prune: this.prune,
      role: this.role as RepositoryBody['role'],
      knownHosts: await textOf(this.knownHosts),
      ca: await textOf(this.serverCa),
      forge: this.forge as RepositoryBody['forge'],
      forgeUrl: this.forgeUrl,
    };
    const previews = {
      branches: this.previews,
      max: max === undefined ? undefined : Number(max),
      expireSeconds: expire === undefined ? undefined : secondsOf(expire, '--previews-expire'),
    };
    return { given, previews, unset, unsetVariables };
  }
}

function parseSource(source: string): Pick<RepositoryBody, 'url' | 'branch'> {
  if (/^(https?:\/\/|\w+:\/\/[^/@]*:)[^/]*@/i.test(source)) {
    throw new OrionError(
      'USAGE',
      'the URL contains credentials, which every user of the cluster could read: store USER:TOKEN with `orion secret set SECRET -f FILE`, and pass --credentials SECRET',
    );
  }
  const [url = '', ...branch] = source.split('#');
  return {
    url: existsSync(url) ? resolve(url) : url,
    ...(branch.length > 0 && { branch: branch.join('#') }),
  };
}

const secondsOf = (text: string, flag: string): number =>
  parseLifetime(/^\d+$/.test(text) ? `${text}s` : text, flag);

async function textOf(file: string | undefined): Promise<string | undefined> {
  try {
    return file === undefined ? undefined : await readFile(file, 'utf8');
  } catch (error) {
    throw new OrionError('USAGE', `cannot read ${file}: ${messageOf(error)}`);
  }
}
