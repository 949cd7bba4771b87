// `orion tui`: starts the terminal UI.

import { Option } from 'clipanion';
import { ReadStream, WriteStream } from 'node:tty';
import { OrionError } from '../../../lib/errors.ts';
import { findPeers } from '../../connection/find-peers.ts';
import { openClient } from '../../connection/open-client.ts';
import { ClientCommand } from '../../orion-command.ts';

export class TuiCommand extends ClientCommand {
  static override paths = [['tui']];
  static override usage = {
    category: 'Inspection',
    description: 'Show and operate the cluster on one screen.',
    details:
      'Press `?` to see all keys. If the peer becomes unreachable, the screen switches to another one.',
    examples: [
      ['Open the current cluster', '$0 tui'],
      ['Open it without actions', '$0 tui --read-only'],
    ] as [string, string][],
  };

  readOnly = Option.Boolean('--read-only', false, {
    description: 'Disable all actions that change something',
  });
  ascii = Option.Boolean('--ascii', false, { description: 'Use only ASCII characters' });

  protected override async run(): Promise<void> {
    const { stdin, stdout, env, programs } = this.context;
    if (!(stdin instanceof ReadStream) || !(stdout instanceof WriteStream)) {
      throw new OrionError('USAGE', 'The screen needs a terminal; in a script, use `orion get`.');
    }
    const { peers, context, credentials } = findPeers({ peers: this.peers, context: this.contextName, env });
    await programs.tui({
      peers,
      openClient: (urls, cluster) => openClient(urls, { ...credentials, cluster }),
      member: this.member,
      context,
      readOnly: this.readOnly,
      ascii: this.ascii,
      stdin,
      stdout,
      env,
    });
  }
}
