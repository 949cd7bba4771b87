// `orion cluster join`: adds this machine to a running cluster.

import { Option } from 'clipanion';
import { parseAddress } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import { parseInvitation } from '../../platform/pki/invitation.ts';
import { InstalledCommand } from './installed-command.ts';
import { readMachine } from './machine.ts';
import { joinStep, printFaultTolerance, printInstallLine, printWitness } from './next-steps.ts';
import { ownName, ownPlace } from './own-name.ts';
import { casOf, joinMachine, removeUnfinished } from './set-up.ts';

export class ClusterJoinCommand extends InstalledCommand {
  static override paths = [['cluster', 'join']];
  static override usage = {
    category: 'Cluster',
    description: 'Join this machine to a cluster.',
    details:
      'TOKEN comes from `orion cluster init`, the machine that joined before, or `orion cluster invite`. With a token of `orion cluster invite --agent`, this machine only runs services.',
    examples: [['Use the command that the previous machine printed', '$0 cluster join TOKEN']] as [
      string,
      string,
    ][],
  };

  token = Option.String({ name: 'TOKEN' });

  protected override async run(): Promise<void> {
    const { role, authority, peers } = parseInvitation(this.token);
    if (this.hasRunAsRoot()) return;
    const { directory } = this;
    const existing = readMachine(directory);
    if (existing !== undefined) {
      if (casOf(directory).includes(authority)) return this.rejoinMachine(existing, this.token);
      throw this.belongsTo(existing);
    }
    const name = ownName(this.id);
    if (role === 'agent' && this.address !== undefined) {
      throw new OrionError(
        'USAGE',
        'this token is for a machine that only runs services: leave --address out',
      );
    }
    const site = { directory, runner: this.runner(directory) };
    await removeUnfinished(site);
    // The cluster may have left the default port to an app, which every node serves.
    const usual = parseAddress(peers[0] ?? '')?.port;
    const place = role === 'agent' ? undefined : await ownPlace(this.address, usual);
    const members = peers.flatMap((text) => parseAddress(text)?.host ?? []);
    await this.openFirewall(place, members);
    const { machine, invitation } = await joinMachine(site, {
      token: this.token,
      name,
      place,
      say: (text) => this.say(text),
    });
    this.say(`this machine joined cluster ${machine.cluster} as ${name}`);
    if (place !== undefined) {
      await this.openAccess(site, machine);
      await printWitness(this.context, site, machine);
    }
    if (invitation !== undefined) {
      this.print(joinStep(invitation));
      await printInstallLine(this.context, site, machine, invitation);
      await printFaultTolerance(this.context, site, machine);
    }
    await this.stay();
  }
}
