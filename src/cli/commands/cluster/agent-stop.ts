// `orion agent stop`: stops the agent of a data directory, and optionally its services.

import { Option } from 'clipanion';
import { resolve } from 'node:path';
import { OrionCommand } from '../../orion-command.ts';

export class AgentStopCommand extends OrionCommand {
  static override paths = [['agent', 'stop']];
  static override usage = {
    category: 'This machine',
    description: 'Stop the agent on this machine.',
    details:
      'Its services continue, unless you give --services: then they stop, and other nodes start their replicas at once. Use that when the machine shuts down; the systemd units of orion do it. The command waits for the agent to exit.',
    examples: [
      ['Before this machine is switched off', '$0 agent stop --services --data-dir /var/lib/orion/agent'],
    ] as [string, string][],
  };

  dataDir = Option.String('--data-dir', { required: true, description: 'Directory of the agent' });
  services = Option.Boolean('--services', false, { description: 'Also stop its services' });

  protected override async run(): Promise<void> {
    const directory = resolve(this.dataDir);
    const pid = await this.context.programs.stopAgent(directory, { services: this.services });
    this.say(pid === undefined ? `no agent uses ${directory}` : `the agent (process ${pid}) has ended`);
  }
}
