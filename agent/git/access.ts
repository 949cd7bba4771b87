// Sets up git, git-lfs and ssh for one remote, through files in a home that is in memory (sandbox.ts).
//
// A1. Credentials are in no argument, variable or URL. git's credential store gives them only to the protocol, host and port of
//     the remote, so no redirect, submodule or .lfsconfig takes them elsewhere.
// A2. ssh trusts only `knownHosts`, which is the same on all nodes. Only a poll without it accepts a new key.
// A3. Loopback and `http://NAME.orion` get a token without the user's consent, so neither DNS nor `http.proxy` may lead them elsewhere.

import { lookup } from 'node:dns/promises';
import { readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { isLoopback } from '../../src/lib/address.ts';
import type { GitUrl } from '../../src/model/git-remote.ts';
import { isServiceHost, plainOriginOf } from '../../src/model/plain-tokens.ts';
import { trustedCertificates } from '../../src/platform/pki/system-cas.ts';
import type { GitCall } from '../../src/protocol/agent/git.ts';
import type { GitCredentials } from './credentials.ts';
import { gitLimits } from './limits.ts';

const hints: readonly (readonly [RegExp, string])[] = [
  [
    /could not read Username|Authentication failed|returned error: 40[13]/,
    'pass --credentials with a secret whose token can read the repository',
  ],
  [
    /Permission denied \(.*publickey/,
    'pass --credentials with a secret that holds a deploy key without a passphrase',
  ],
  [/Host key verification failed/, 'if the server has a new key, pass it with --known-hosts'],
  [/certificate/, 'for a private CA, pass --ca'],
  [/ssh: (command )?not found/, 'install ssh on the node, such as with `apt install openssh-client`'],
];

/** Returns the variables for git. */
export function setUpAccess(
  { type, remote }: GitCall,
  url: GitUrl,
  { login, sshKey }: GitCredentials,
): NodeJS.ProcessEnv {
  const { silenceSeconds, connectSeconds } = gitLimits;
  if (login !== undefined) {
    const [protocol, host] = webOriginOf(url).split('://');
    write(
      '.git-credentials',
      `${protocol}://${encodeURIComponent(login.user)}:${encodeURIComponent(login.token)}@${host}`,
    );
  }
  write(
    '.gitconfig',
    '[credential]\nhelper =\nhelper = store',
    '[safe]\ndirectory = *', // A local repository belongs to another user.
    `[http]\nlowSpeedLimit = 1\nlowSpeedTime = ${silenceSeconds}`,
    // Submodules often name the same server by its SSH address.
    url.protocol.startsWith('http') && sshKey === undefined
      ? `[url "${webOriginOf(url)}/"]\ninsteadOf = git@${url.hostname}:`
      : '',
  );
  write(
    'ssh_config',
    'BatchMode yes',
    'IdentitiesOnly yes',
    `IdentityFile "${sshKey === undefined ? 'none' : write('key', sshKey)}"`,
    `StrictHostKeyChecking ${type === 'git.list' && remote.knownHosts === undefined ? 'accept-new' : 'yes'}`,
    `UserKnownHostsFile "${write('known_hosts', remote.knownHosts ?? '')}"`,
    'GlobalKnownHostsFile /dev/null',
    'CheckHostIP no',
    'LogLevel ERROR',
    `ConnectTimeout ${connectSeconds}`,
    `ServerAliveInterval ${silenceSeconds / 3}`,
  );
  return {
    GIT_ALLOW_PROTOCOL: `https:http:ssh:git${url.protocol === 'file' ? ':file' : ''}`,
    GIT_TERMINAL_PROMPT: '0',
    ...(url.protocol === 'http' && plainOriginOf(remote.url) === undefined && { no_proxy: url.hostname }), // A3
    GIT_SSH_COMMAND: 'ssh -F "$HOME/ssh_config"',
    ...(remote.ca !== undefined && { GIT_SSL_CAINFO: write('ca.pem', ...trustedCertificates(remote.ca)) }),
  };
}

/** A3. Throws if the token would leave this machine for `url`. */
export async function assertServiceIsLocal(url: string): Promise<void> {
  const host = /^http:\/\/([^/:]+)/.exec(url)?.[1];
  if (host === undefined || !isServiceHost(host)) return;
  const found = await lookup(host, { all: true });
  if (!found.every(({ address }) => isLoopback(address)))
    throw new Error(
      `${host} is no service of this cluster, so the token would go there unencrypted: use https or ssh`,
    );
}

/** Writes a private file in the home, and returns its path. */
function write(name: string, ...lines: readonly string[]): string {
  const file = join(homedir(), name);
  writeFileSync(file, `${lines.join('\n')}\n`, { mode: 0o600 });
  return file;
}

/** The host keys that ssh knows by now. */
export const readKnownHosts = (): string => readFileSync(join(homedir(), 'known_hosts'), 'utf8').trim();

/** The web server of a repository. For SSH and git URLs, it is a guess. */
export const webOriginOf = ({ protocol, hostname, port }: GitUrl): string =>
  protocol.startsWith('http') ? `${protocol}://${hostname}${port && `:${port}`}` : `https://${hostname}`;

export function withHint(message: string): string {
  const hint = hints.find(([symptom]) => symptom.test(message))?.[1];
  return hint === undefined ? message : `${message.replace(/\.$/, '')}; ${hint}`;
}
