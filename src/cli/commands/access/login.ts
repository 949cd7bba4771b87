// `orion login URL`: stores a token for a secure cluster in a context.

import { Option } from 'clipanion';
import { createInterface } from 'node:readline/promises';
import type { Readable, Writable } from 'node:stream';
import { OrionError } from '../../../lib/errors.ts';
import { randomHex } from '../../../lib/hash.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import { tokenOfMachine } from '../../../platform/pki/machine-token.ts';
import { textOfInput } from '../../../project/input-text.ts';
import { parseUrls } from '../../arguments.ts';
import { caIn, credentialsFor } from '../../connection/credentials.ts';
import { keepAccess } from '../../connection/keep-access.ts';
import { openClient } from '../../connection/open-client.ts';
import type { Context } from '../../context.ts';
import { MachineCommand } from '../../install/machine-command.ts';
import { peerDirectory } from '../../install/machine.ts';
import { addContext, callerOf } from '../../install/user.ts';
import { isTerminal } from '../../is-terminal.ts';

export class LoginCommand extends MachineCommand {
  static override paths = [['login']];
  static override usage = {
    category: 'Access',
    description: 'Log in to a secure cluster with a token.',
    details:
      'Asks for the token, or reads it from standard input or ORION_TOKEN. The cluster is then the current context. Without URL, on a machine with a peer, it uses sudo to create an admin token.',
    examples: [
      ['Log in interactively', '$0 login https://pi-1:6060'],
      ['In a script', 'pass show orion | $0 login https://pi-1:6060'],
    ] as [string, string][],
  };

  url = Option.String({ name: 'URL', required: false });
  name = Option.String('--name', { description: 'Name of the context (default: that of the cluster)' });

  protected override async run(): Promise<void> {
    const { env } = this.context;
    if (this.name !== undefined && !namePattern.test(this.name))
      throw new OrionError('USAGE', `--name: ${nameRule}`);
    if (this.url === undefined) return this.#logInHere();
    const text = /^[a-z]+:\/\//i.test(this.url) ? this.url : `https://${this.url}`;
    const peers = parseUrls(text.replace(/^http:/i, 'https:'), 'URL');
    const given = credentialsFor(undefined, env);
    const token = given.token ?? (await tokenFrom(this.context));
    const ca = given.ca ?? caIn(token);
    if (ca === undefined)
      throw new OrionError('USAGE', 'this is not an orion token: `orion token create` prints one');
    const client = openClient(peers, { token, ca });
    const { name, role } = await client.whoami();
    const context = this.name ?? (await client.cluster()).name;
    const reported = [...new Set([client.sharedUrl ?? [], client.clusterPeers].flat())];
    keepAccess(context, { peers: reported.length > 0 ? reported : peers, credentials: { token, ca } }, env);
    this.print(`logged in to ${context} as ${name} (${role})\n`);
  }

  async #logInHere(): Promise<void> {
    if (this.hasRunAsRoot()) return;
    const machine = this.machineWithPeer('give the URL of a peer');
    const caller = callerOf(this.context.env, this.system);
    const name = `${caller.name}-${randomHex(2)}`;
    const { peers, cluster } = machine;
    const token = await tokenOfMachine({
      directory: peerDirectory(this.directory),
      api: peers[0] ?? '',
      name,
    });
    const context = addContext(caller, { cluster: this.name ?? cluster, peers, token });
    this.print(`logged in to ${context} as ${name} (admin)\n`);
  }
}

/** Typed input is not echoed. */
async function tokenFrom({ stdin, stderr }: Pick<Context, 'stdin' | 'stderr'>): Promise<string> {
  const token = isTerminal(stdin) ? await askedFor(stdin, stderr) : await textOfInput(stdin);
  if (token.trim() !== '') return token.trim();
  throw new OrionError(
    'USAGE',
    'no token was given: `orion token create --role ROLE` prints one, where you are logged in',
  );
}

async function askedFor(stdin: Readable, stderr: Writable): Promise<string> {
  stderr.write('Token: ');
  const terminal = createInterface({ input: stdin, terminal: true }); // without an output, nothing is echoed
  try {
    return await terminal.question('');
  } finally {
    terminal.close();
    stderr.write('\n');
  }
}
