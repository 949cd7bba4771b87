// The URL, refs and options of a push.

import { normalize } from 'node:path/posix';
import { parseDuration } from '../../lib/duration.ts';
import { OrionError } from '../../lib/errors.ts';
import { definingFilesSchema } from '../../model/defining-files.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import type { PublishedPort } from '../../project/detect/service.ts';
import { parsePublishedPort } from '../arguments.ts';
import type { RefUpdate } from './helper-protocol.ts';

/** Two names for the same deployed commit. Other branches are refused, so that `git push --all` deploys no draft. */
export const deployedRefs: readonly string[] = ['refs/heads/main', 'refs/heads/master'];

/** Throws `USAGE`. */
export function parseRemoteUrl(url: string): {
  readonly context: string | undefined;
  readonly app: string;
  readonly cluster: string | undefined;
} {
  const [, context, app, cluster] =
    /^orion:\/\/([^/]*)\/([^/]+?)(?:\.git)?\/?(?:\?cluster=(.*))?$/.exec(url) ?? [];
  if (app === undefined)
    throw new OrionError(
      'USAGE',
      `"${url}" names no app: write orion://CONTEXT/APP, or orion:///APP for the current context`,
    );
  if (!namePattern.test(app)) throw new OrionError('USAGE', `"${app}" cannot name an app: ${nameRule}`);
  return { context: context || undefined, app, cluster };
}

/** Why `update`, one of `all`, deploys nothing. */
export function refusalOf({ source, ref }: RefUpdate, all: readonly RefUpdate[]): string | undefined {
  if (source === '') return 'a push deletes nothing: use orion delete';
  if (!deployedRefs.includes(ref))
    return `only main or master is deployed: push ${source.replace(/^refs\/(?:heads|tags)\//, '')}:refs/heads/main`;
  const candidates = all.filter((one) => one.source !== '' && deployedRefs.includes(one.ref));
  return candidates.length > 1 ? 'push either main or master' : undefined;
}

export interface PushOptions {
  publish?: PublishedPort;
  /** Empty: those of the last push. */
  files: string[];
  prune: boolean;
  ignoresEdits: boolean;
  timeout: string;
}

/** Throws `USAGE`. */
export function parsePushOptions(given: readonly string[]): PushOptions {
  const options: PushOptions = { files: [], prune: false, ignoresEdits: false, timeout: '30m' };
  for (const option of given) {
    const [, name, value = ''] = /^(\w+)=(.*)$/.exec(option) ?? [];
    if (option === 'prune') options.prune = true;
    else if (option === 'yes') options.ignoresEdits = true;
    else if (name === 'port') options.publish = parsePublishedPort(value, '-o port');
    else if (name === 'file') options.files.push(value && normalize(value));
    else if (name === 'timeout') options.timeout = value;
    else
      throw new OrionError(
        'USAGE',
        `unknown push option "${option}": use file=FILE, port=PORT, prune, timeout=DURATION or yes`,
      );
  }
  parseDuration(options.timeout, '-o timeout');
  if (!definingFilesSchema.safeParse(options.files).success)
    throw new OrionError(
      'USAGE',
      '-o file names a file of the commit, as in -o file=compose.yaml, at most 16 times',
    );
  return options;
}
