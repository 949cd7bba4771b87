// What a recovery needs before it sets up this machine: programs, the recovery key, and certainty that the old cluster is gone.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { addressOfUrl, formatAddress } from '../../../lib/address.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { defaultPorts } from '../../../model/network/default-ports.ts';
import { nodeHttp } from '../../../platform/net/node-http.ts';
import { assertKeyOf, type Sheet } from '../../../platform/recovery-sheet/sheet.ts';
import type { CheckedBackup } from '../../../protocol/recovery.ts';
import { agrees } from '../../confirm.ts';
import type { Context } from '../../context.ts';
import { isTerminal } from '../../is-terminal.ts';
import type { System } from '../system.ts';

export interface Dialogue {
  readonly context: Context;
  readonly system: System;
  readonly say: (text: string) => void;
  /** Whether to install without asking. */
  readonly yes: boolean;
}

const responseMs = 5_000;

const isInstalled = (program: string, { env }: Context): boolean =>
  (env['PATH'] ?? '').split(':').some((directory) => existsSync(join(directory, program)));

/** Offers to install the Debian package `name` unless one of `programs` is there. Throws CONFLICT if none is in the end. */
export async function requireProgram(
  { programs, name, purpose }: Readonly<{ programs: readonly string[]; name: string; purpose: string }>,
  { context, system, say, yes }: Dialogue,
): Promise<void> {
  if (programs.some((one) => isInstalled(one, context))) return;
  const problem = `${purpose} needs ${programs.join(' or ')}`;
  const question = `${problem}. Run \`apt-get install ${name}\` now? [y/N] `;
  const canInstall = system.isRoot && isInstalled('apt-get', context);
  if (!canInstall || !(yes || (isTerminal(context.stdin) && (await agrees(context, question)))))
    throw new OrionError(
      'CONFLICT',
      `${problem}: install it, such as with \`apt install ${name}\`, and repeat the command`,
    );
  say(`installing ${name}`);
  system.run('apt-get', 'update');
  system.run('env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get', 'install', '--yes', name);
}

/** Asks until the key is right, or the input ends. Throws USAGE then. A terminal does not show the key. */
export async function askForKey(sheet: Sheet, { context, say }: Dialogue): Promise<string> {
  const terminal = isTerminal(context.stdin);
  const lines = createInterface({ input: context.stdin, terminal });
  const prompt = (): void => void context.stderr.write('Recovery key: ');
  try {
    prompt();
    for await (const line of lines) {
      if (terminal) say('');
      try {
        assertKeyOf(sheet, line);
        return line;
      } catch (error) {
        say(messageOf(error));
        prompt();
      }
    }
  } finally {
    lines.close();
  }
  say('');
  throw new OrionError(
    'USAGE',
    'The sheet lacks the recovery key: write it there, or pass a file with --key.',
  );
}

/** Only a machine with a certificate of the old cluster counts, since others may have its addresses now. Throws CONFLICT. */
export async function assertGone({ peers }: Sheet, { authorities, hosts }: CheckedBackup): Promise<void> {
  // Machines may have joined or moved since the sheet was printed.
  const port = peers[0] === undefined ? defaultPorts.api : addressOfUrl(peers[0]).port;
  const urls = [...new Set([...peers, ...hosts.map((host) => `https://${formatAddress({ host, port })}`)])];
  const responds = (target: string): Promise<boolean> =>
    nodeHttp
      .text(
        { target, security: { authorities } },
        { path: '/livez', signal: AbortSignal.timeout(responseMs) },
      )
      .then(
        () => true,
        () => false,
      );
  const responses = await Promise.all(urls.map(responds));
  const alive = urls.filter((_, at) => responses[at]);
  if (alive.length === 0) return;
  throw new OrionError(
    'CONFLICT',
    `the old cluster still responds at ${alive.join(', ')}, and has newer data than its backups. If it has lost its quorum, run \`orion cluster takeover\` there. To restore anyway, turn it off first.`,
  );
}
