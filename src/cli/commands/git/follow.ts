// `orion git follow`: makes the cluster deploy each new commit of a repository.

import { Option } from 'clipanion';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { gitLimits } from '../../../features/git/limits.ts';
import type { RepositoryBody } from '../../../features/git/schema.ts';
import { parseDuration, parseLifetime } from '../../../lib/duration.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { parseVariables } from '../../arguments.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class GitFollowCommand extends OutputCommand {
  static override paths = [['git', 'follow']];
  static override usage = {
    category: 'Services',
    description: 'Deploy each new commit of a git repository.',
    details:
      'The cluster polls the repository, and deploys a commit by its orion.yaml, else by its Compose file, else as `orion start` would. NAME owns all that it deploys. Run the command again to replace its options.',
    examples: [
      ['Follow the default branch', '$0 git follow shop https://github.com/acme/shop.git'],
      [
        'A branch of a private repository',
        '$0 git follow shop git@github.com:acme/shop.git#live --credentials shop-key',
      ],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  source = Option.String({ name: 'URL[#BRANCH]' });
  directory = Option.String('--path', { description: 'Directory to deploy (default: the root)' });
  every = Option.String('--every', '60s', { description: 'Time between polls, at least 2s (default: 60s)' });
  credentials = Option.String('--credentials', { description: 'Secret with a token or a private SSH key' });
  variables = Option.Array('--env', {
    description: 'NAME=VALUE for its Compose file; repeatable (default: the current ones)',
  });
  prune = Option.Boolean('--prune', false, {
    description: 'Delete services, jobs and routes that a commit no longer lists',
  });
  previews = Option.String('--previews', {
    description: 'Deploy previews of the branches that match this glob',
  });
  previewsMax = Option.String('--previews-max', { description: 'Most previews at a time (default: 5)' });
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

  protected override async run(): Promise<void> {
    const body = await this.#body();
    const client = this.client();
    const before = (await client.list('repositories')).items.find(
      ({ metadata }) => metadata.name === this.name,
    );
    // Variables may come from the dashboard, and losing one can empty the password of a database.
    const variables = body.variables ?? before?.spec.variables;
    const repository = await client.repository(this.name).follow({ ...body, variables });
    const { url, branch, role, paused } = repository.spec;
    const object = objectName('Repository', this.name);
    await this.showOutcome(repository, [object], `follows ${url}${branch === undefined ? '' : `#${branch}`}`);
    if (before?.spec.role === 'admin' && role !== 'admin' && this.role === undefined)
      this.say('warning: this change drops its role admin; an admin can grant it again with --role admin');
    this.say(
      paused
        ? `it is paused: orion git resume ${this.name}`
        : `wait for its deployment: orion git sync ${this.name}`,
    );
  }

  /** The peer validates the values. */
  async #body(): Promise<RepositoryBody> {
    const everySeconds = secondsOf(this.every, '--every');
    if (everySeconds < gitLimits.everySecondsMin || everySeconds > gitLimits.everySecondsMax)
      throw new OrionError('USAGE', '--every must be at least 2s and at most 24h');
    return {
      ...parseSource(this.source),
      path: this.directory,
      everySeconds,
      variables: this.variables && parseVariables(this.variables, '--env'),
      credentials: this.credentials,
      prune: this.prune,
      previews: this.#previews(),
      role: this.role as RepositoryBody['role'],
      knownHosts: await textOf(this.knownHosts),
      ca: await textOf(this.serverCa),
      forge: this.forge as RepositoryBody['forge'],
      forgeUrl: this.forgeUrl,
    };
  }

  #previews(): RepositoryBody['previews'] {
    const { previews: branches, previewsMax: max, previewsExpire: expire } = this;
    if (branches === undefined) {
      if ((max ?? expire) === undefined) return undefined;
      throw new OrionError('USAGE', '--previews-max and --previews-expire need --previews GLOB');
    }
    return {
      branches,
      max: max === undefined ? undefined : Number(max),
      expireSeconds: expire === undefined ? undefined : secondsOf(expire, '--previews-expire'),
    };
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
  /[dy]$/.test(text) ? parseLifetime(text, flag) : Math.floor(parseDuration(text, flag) / 1_000);

async function textOf(file: string | undefined): Promise<string | undefined> {
  try {
    return file === undefined ? undefined : await readFile(file, 'utf8');
  } catch (error) {
    throw new OrionError('USAGE', `cannot read ${file}: ${messageOf(error)}`);
  }
}
