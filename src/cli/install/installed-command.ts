// Base class of `orion cluster init` and `orion cluster join`: the data directory, the runner, and access for
// the caller.

import { Option } from 'clipanion';
import { addressOfUrl } from '../../lib/address.ts';
import { isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { gaveWayText, type Takeover } from '../../model/takeover.ts';
import { findNftables, nftablesProblemIn } from '../../platform/net/nftables-support.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { agrees } from '../confirm.ts';
import { isTerminal } from '../is-terminal.ts';
import { verboseOption } from '../output/output.ts';
import { dataDiskHint, dataDiskProblem } from './data-disk.ts';
import { fixHint, offerRules, openPortsHint } from './firewall/firewall.ts';
import { placeOfMachine } from './firewall/needs.ts';
import { MachineCommand } from './machine-command.ts';
import { agentDirectory, type InstalledMachine, type Place } from './machine.ts';
import { assertReady, isPeerHere, takeoverGivenWayTo } from './neighbours.ts';
import { joinStep } from './next-steps.ts';
import { startedRunner, withPeerPaused } from './peer-pause.ts';
import { rejoin, type Rejoined } from './rejoin.ts';
import type { Runner, Watched } from './runner.ts';
import { assertUsable, directoryOfServices, Services } from './services.ts';
import { casOf, firstToken, isAccepted, type Site, untilAvailable } from './set-up.ts';
import { Terminal } from './terminal.ts';
import { peerUnit } from './units.ts';
import { addContext, callerOf, tokensOf } from './user.ts';

export abstract class InstalledCommand extends MachineCommand {
  address = Option.String('--address', {
    description:
      'IP address or host name at which other machines reach this one; also HOST:PORT (default port: 6060)',
  });
  id = Option.String('--id', { description: 'Name of this machine in the cluster (default: its host name)' });
  foreground = Option.Boolean('--foreground', false, {
    description: 'Run peer and agent in this terminal instead of as services',
  });
  yes = Option.Boolean('--yes', false, {
    description: 'Add missing firewall rules, and what a recovery has to install, without asking',
  });
  override verbose = verboseOption();

  #terminal: Terminal | undefined;

  protected override advise(error: unknown): string | undefined {
    if (!isOrionError(error, 'UNREACHABLE')) return undefined;
    return `Start the other machines, and ${openPortsHint}. Then repeat the command.`;
  }

  protected override get isAboutServices(): boolean {
    return !this.foreground && this.system.hasSystemd;
  }

  protected runner(directory: string): Runner {
    const { mainFile } = this.context.programs;
    if (this.isAboutServices) {
      assertUsable(directory);
      const problem = dataDiskProblem(directory);
      if (problem !== undefined) this.say(`warning: ${problem}: ${dataDiskHint}`);
      return new Services({ directory, mainFile, system: this.system });
    }
    this.#terminal = new Terminal({ directory, mainFile, say: (text) => this.say(text) });
    return this.#terminal;
  }

  /** Without the rules, the command continues: a single machine works, and an administrator may prefer narrower ones. */
  protected async openFirewall(place: Place | undefined, members: readonly string[] = []): Promise<void> {
    const { system, directory, context } = this;
    const isOpen = await offerRules(
      { system, directory, place, members },
      {
        say: (text) => this.say(text),
        agrees: async () =>
          this.yes || (isTerminal(context.stdin) && agrees(context, 'Run them now? [y/N] ')),
      },
    ).catch((error: unknown) => {
      if (!isOrionError(error, 'INTERNAL')) throw error;
      this.say(`warning: ${error.message}`);
      return false;
    });
    if (!isOpen) this.say(`warning: the firewall may block other machines and containers: ${fixHint}`);
    const problem = system.isRoot ? nftablesProblemIn(await findNftables()) : undefined;
    if (problem !== undefined)
      this.say(`warning: this machine cannot isolate apps, and gets no new Compose app, because ${problem}`);
  }

  /** The error for a command that targets a different cluster than this machine's. */
  protected belongsTo({ cluster }: InstalledMachine): OrionError {
    const hint = '`orion uninstall --data` removes it from there';
    return new OrionError('CONFLICT', `this machine belongs to cluster ${cluster} already: ${hint}`);
  }

  /** Resumes a repeated command. Throws CONFLICT if it targets a different cluster than this machine's. */
  protected async continueMachine(
    machine: InstalledMachine,
    directory: string,
    cluster = machine.cluster,
  ): Promise<void> {
    if (cluster !== machine.cluster) throw this.belongsTo(machine);
    await this.assertNotInTerminal(machine, directory);
    this.say(
      `this machine belongs to cluster ${machine.cluster} already, as ${machine.name}: starting what it runs`,
    );
    await this.#startAgain(machine, directory);
  }

  async #startAgain(machine: InstalledMachine, directory: string): Promise<void> {
    const site = { directory, runner: this.runner(directory) };
    const members = machine.peers.map((url) => addressOfUrl(url).host);
    await this.openFirewall(placeOfMachine(machine, directory), members);
    await site.runner.start(machine);
    if (machine.role !== 'agent') {
      const takeover = await this.#untilDecided(site, machine);
      if (takeover === undefined) await this.openAccess(site, machine);
      else this.say(`warning: ${gaveWayText(takeover)}`);
    }
    await this.stay();
  }

  /** Waits until the peer is ready, or has given way to the takeover that it returns. It may learn of one at any moment of its start. */
  #untilDecided(
    site: { readonly directory: string; readonly runner: Watched },
    machine: InstalledMachine,
  ): Promise<Takeover | undefined> {
    return untilAvailable(site, async () => {
      const takeover = await takeoverGivenWayTo(machine, site.directory);
      if (takeover === undefined) await assertReady(machine, site.directory);
      return takeover;
    });
  }

  /** Like `continueMachine`, for a cluster that may have been restored or recovered without this machine. */
  protected async rejoinMachine(existing: InstalledMachine, token: string): Promise<void> {
    const { directory, system } = this;
    const stopPeer = (): void => {
      if (this.isAboutServices && directoryOfServices(system) === directory)
        system.run('systemctl', 'stop', peerUnit);
    };
    const prepare = async (): Promise<Rejoined> => {
      await this.assertNotInTerminal(existing, directory);
      const rejoined = await rejoin(existing, {
        token,
        directory,
        isTyped: this.isAboutServices,
        stopPeer,
        say: (text) => this.say(text),
      });
      const { invitation } = rejoined;
      if (invitation !== undefined) this.print(joinStep(invitation));
      return rejoined;
    };
    if (this.isAboutServices || (await takeoverGivenWayTo(existing, directory)) === undefined) {
      const { machine, isAdmitted } = await prepare();
      if (isAdmitted !== true) return this.continueMachine(machine, directory);
      this.say(`this machine rejoins cluster ${machine.cluster} as ${machine.name}`);
      return this.#startAgain(machine, directory);
    }
    // The machine runs in another terminal, which starts its peer again.
    const agentKey = (): string | undefined =>
      new CredentialFile(agentDirectory(directory)).current?.privateKey;
    const keyBefore = agentKey();
    const { machine } = (await withPeerPaused({ directory, system, starts: true }, prepare)).result;
    if ((await this.#untilDecided({ directory, runner: startedRunner }, machine)) !== undefined)
      throw new OrionError(
        'CONFLICT',
        `${machine.name} has not rejoined: make a new token with \`orion cluster invite\``,
      );
    this.say(`${machine.name} has rejoined cluster ${machine.cluster}, and runs in its terminal`);
    if (agentKey() !== keyBefore)
      this.say('its agent has a new key: stop orion with Ctrl-C, and start it again');
  }

  /** Throws CONFLICT if this machine runs in another terminal. */
  protected async assertNotInTerminal(machine: InstalledMachine, directory: string): Promise<void> {
    if (this.isAboutServices || !(await isPeerHere(machine, directory))) return;
    throw new OrionError(
      'CONFLICT',
      `${machine.name} in cluster ${machine.cluster} runs already: check it with \`orion doctor\``,
    );
  }

  /** Gives the caller a context with a token, unless it has a valid one. Throws what {@link firstToken} throws. */
  protected async openAccess(site: Site<Watched>, machine: InstalledMachine): Promise<void> {
    const caller = callerOf(this.context.env, this.system);
    for (const known of tokensOf(caller, casOf(site.directory), machine.peers)) {
      if (await isAccepted(site, machine, known)) return;
    }
    const token = await firstToken(site, machine, caller.name);
    try {
      const name = addContext(caller, { cluster: machine.cluster, peers: machine.peers, token });
      this.detail(`commands of ${caller.name} on this machine use context ${name} from now on`);
    } catch (error) {
      this.say(`warning: ${messageOf(error)}; \`orion login ${machine.peers[0] ?? ''}\` gives you access`);
    }
  }

  /** In the foreground, waits until the user interrupts. */
  protected async stay(): Promise<void> {
    if (this.#terminal === undefined) return;
    this.say(
      'Ctrl-C stops the peer and the agent on this machine; services continue. The same command starts them again.',
    );
    await this.#terminal.untilInterrupted();
  }
}
