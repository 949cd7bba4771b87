// Starts a workload's program as the user of `--run-as`. Shims, relays and the secret opener stay root, and precede it in the same process tree.
//
// No root process may see a workload's variables under their own names (LD_PRELOAD, PATH, NODE_OPTIONS), or enter its working directory. So
// variables travel under a prefix, and a shell that already runs as the user restores them and changes the directory.

import { quote } from '../../src/lib/shell.ts';
import { shellNames } from '../../src/model/manifest/rules.ts';
import { dropProtection } from '../protection.ts';
import { isOnShare } from '../shares/shares.ts';
import { commandAs, type SystemUser } from './users.ts';

export interface Surroundings {
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** Spawn `[...prefix, program, ...args]` with this `cwd` and `environment`. */
export interface Invocation extends Surroundings {
  readonly prefix: readonly string[];
}

export interface InvocationOptions extends Surroundings {
  /** Variables that the secret opener exports before `prefix` runs, under their `carriedName`. */
  readonly secretNames?: readonly string[];
  /** A file of the user that gets the line `notExecuted STATUS` if the program cannot be loaded. */
  readonly reportFile?: string;
}

/** The exit status if the user cannot enter the working directory. */
export const noDirectoryStatus = 125;

/** `ORION_*` keeps its name: only orion reads these variables, and finds leftover processes by them. */
export const carriedName = (name: string): string => (name.startsWith('ORION_') ? name : `ORION_ENV_${name}`);

/** The arguments of env(1) for variables that a shell would change. They are never secret. */
export function shellVariablesOf(environment: Surroundings['environment']): readonly string[] {
  const variables = Object.entries(environment).filter(([name]) => shellNames.test(name));
  return variables.length === 0 ? [] : ['/usr/bin/env', ...variables.map((pair) => pair.join('='))];
}

/** Opening /dev/stderr by name checks the owner of the pipe or terminal, which root created. */
const shareOutputScript = 'if [ -p /dev/stderr ] || [ -t 2 ]; then chown "$0" /dev/stderr; fi; exec "$@"';

/** Without a user, only a directory on a share needs a prefix: `spawn` blocks until its child has entered `cwd`. */
export function invocationAs(user: SystemUser | undefined, options: InvocationOptions): Invocation {
  const { cwd, environment, secretNames = [], reportFile } = options;
  if (user === undefined && !isOnShare(cwd)) return { prefix: [], cwd, environment };
  const variables = Object.entries(environment).filter(([name]) => !shellNames.test(name));
  const names = user === undefined ? [] : [...variables.map(([name]) => name), ...secretNames];
  const invalid = names.find((name) => !/^[A-Za-z_]\w*$/.test(name));
  if (invalid !== undefined) throw new Error(`"${invalid}" is not a valid variable name`);
  const script = [
    ...(reportFile === undefined
      ? []
      : [`trap ${quote(`echo "notExecuted $?" >> ${quote(reportFile)}`)} EXIT`]),
    'shopt -s execfail 2> /dev/null',
    `cd "$1" || exit ${noDirectoryStatus}`,
    'shift',
    'unset OLDPWD',
    ...[...new Set(names)]
      .filter((name) => carriedName(name) !== name)
      .map((name) => `export ${name}="$${carriedName(name)}"; unset ${carriedName(name)}`),
    'exec "$@"',
  ].join('\n');
  const asUser = commandAs(user, ['/bin/sh', '-c', script, 'orion', cwd, ...shellVariablesOf(environment)]);
  if (user === undefined) return { prefix: asUser, cwd: '/', environment };
  return {
    prefix: ['/bin/sh', '-c', dropProtection() + shareOutputScript, String(user.uid), ...asUser],
    cwd: '/',
    environment: {
      ...Object.fromEntries(variables.map(([name, value]) => [carriedName(name), value])),
      PATH: process.env['PATH'] ?? '/usr/bin:/bin',
    },
  };
}
