// The program behind a [[plugin]]: its command line, and its environment with settings and secrets filled in.
//
// The program gets ORION_CLUSTER, ORION_PEER and ORION_PLUGIN, and inherits only PATH, HOME, LANG, TZ, TMPDIR and
// NODE_EXTRA_CA_CERTS.

import { OrionError } from '../../lib/errors.ts';
import { partsOf } from '../../model/services/reference-parts.ts';
import type { PluginConfig } from '../../platform/config/plugins.ts';
import { helperPath } from '../../platform/helper-programs.ts';

export interface Program {
  readonly command: readonly string[];
  readonly directory: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The values of the secrets in `env`, to mask them in the plugin's errors. */
  readonly secrets: readonly string[];
}

export interface Surroundings {
  readonly cluster: string;
  readonly peer: string;
  /** The directory of cluster.toml. */
  readonly directory: string;
  readonly lookUp: (kind: 'setting' | 'secret', name: string) => string | undefined;
}

const inherited = ['PATH', 'HOME', 'LANG', 'TZ', 'TMPDIR', 'NODE_EXTRA_CA_CERTS'];

const notifier = [process.execPath, helperPath('notifier')];

/** Throws NOT_FOUND if a setting or a secret is missing. */
export function programOf(config: PluginConfig, surroundings: Surroundings): Program {
  const { cluster, peer, directory } = surroundings;
  const secrets: string[] = [];
  const lookUp: Surroundings['lookUp'] = (kind, key) => {
    const value = surroundings.lookUp(kind, key);
    if (kind === 'secret' && value?.trim()) secrets.push(value.trim());
    return value;
  };
  const { name, command, env, webhook, email } = config;
  // A secret from a file or a pipe usually ends with a line feed, which is no part of a URL or a password.
  const fillIn = (_key: string, value: unknown): unknown =>
    typeof value === 'string' ? filled(value, lookUp).replace(/\r?\n$/, '') : value;
  return {
    command: command ?? notifier,
    directory,
    secrets,
    env: {
      ...Object.fromEntries(inherited.map((key) => [key, process.env[key]])),
      ...Object.fromEntries(Object.entries(env).map(([key, value]) => [key, filled(value, lookUp)])),
      ...(command === undefined && { ORION_NOTIFY: JSON.stringify({ webhook, email }, fillIn) }),
      ORION_CLUSTER: cluster,
      ORION_PEER: peer,
      ORION_PLUGIN: name,
    },
  };
}

function filled(text: string, lookUp: Surroundings['lookUp']): string {
  const texts = partsOf(text, true).map((part) => {
    if (part.kind === 'text') return part.text;
    const { kind, name } = part;
    const value = lookUp(kind, name);
    if (value !== undefined) return value;
    throw new OrionError('NOT_FOUND', `there is no ${kind} "${name}": orion ${kind} set ${name}`);
  });
  return texts.join('');
}
