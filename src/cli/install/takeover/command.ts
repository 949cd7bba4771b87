// `orion cluster takeover`: `cluster recover` and the failover of every app in one.
//
// T1. Nothing changes before the user has seen what is lost, and has confirmed that the other machines are off.
// T2. The recovery marks those machines as given up, in one step with the new configuration. Whatever is left to do follows from these
//     marks, so the same command continues after an interruption.

import { Option } from 'clipanion';
import { forgetSigners } from '../../../../agent/session/signers-file.ts';
import type { OrionClient } from '../../../client/client.ts';
import { isOrionError, messageOf, OrionError, passingCodes } from '../../../lib/errors.ts';
import type { Node, Volume } from '../../../model/objects.ts';
import { isTakenOver } from '../../../model/taken-over.ts';
import type { LastState } from '../../../protocol/recovery.ts';
import { failoverWarning } from '../../../views/explain/volume-text.ts';
import { VolumeNames } from '../../../views/volumes/volume-names.ts';
import { confirm } from '../../confirm.ts';
import { exitFailed } from '../../exit.ts';
import { verboseOption } from '../../output/output.ts';
import { clientOfPeer } from '../cluster-facts.ts';
import { MachineCommand } from '../machine-command.ts';
import { agentDirectory, type InstalledMachine, stoppedPeerOf } from '../machine.ts';
import { stateOfPeer } from '../neighbours.ts';
import { type Paused, startedRunner, withPeerPaused } from '../peer-pause.ts';
import { untilAvailable } from '../set-up.ts';
import { addToContexts, callerOf } from '../user.ts';
import { type Failover, failOver, groupNamesOf, isPromised, readRemainder } from './fail-over.ts';
import { ownCopyTime } from './own-copies.ts';
import { type Preview, previewOf } from './preview.ts';
import { aftermath, failoverSummary, outcomeText, warnings } from './report.ts';
import { hasLeader, isMachineOn, type Survey, survey } from './survey.ts';

type Promised = Preview['promised'];

export class ClusterTakeoverCommand extends MachineCommand {
  static override paths = [['cluster', 'takeover']];
  static override usage = {
    category: 'Cluster',
    description: 'Continue the cluster and all apps on this machine after the loss of the quorum.',
    details:
      'Run it as root on a surviving machine with a peer. It shows the age of the oldest copy and the apps that stay down, and asks you to confirm that the lost machines are off: one that is only cut off keeps writing. Then this machine becomes the only voter, and all volumes of the lost machines fail over. It restores no backup. It refuses while a leader responds, or the machine of a silent peer. Repeat the command after an interruption.',
    examples: [
      ['After the first of two machines has died', '$0 cluster takeover'],
      ['In a script', '$0 cluster takeover --yes'],
    ] as [string, string][],
  };

  yes = Option.Boolean('--yes', false, { description: 'Confirm that the lost machines are off' });
  override verbose = verboseOption();

  protected override async run(): Promise<void> {
    if (this.hasRunAsRoot()) return;
    const machine = this.machineWithPeer(
      'run this on a surviving machine with a peer; `orion cluster recover` serves peers that were set up by hand',
    );
    const [own = ''] = machine.peers;
    const client = this.#clientOf(own, machine);
    const nodes =
      (await stateOfPeer(own, this.directory)) === 'ready' ? await nodesOfLeader(client) : undefined;
    if (nodes === undefined) return this.#failOverAll(client, machine, await this.#recover(machine));
    if (!nodes.some(isTakenOver)) throw hasLeader(own);
    return this.#failOverAll(client, machine, undefined); // T2
  }

  protected override print(text: string): void {
    super.print(this.named(text, this.context.stdout));
  }

  /** Makes this peer the only voter, unless an interrupted command has done so. Returns what the user has accepted. */
  async #recover(machine: InstalledMachine): Promise<Promised> {
    const { directory, context } = this;
    const peer = stoppedPeerOf(machine, directory);
    const read = await this.#paused(() => context.programs.readLastState(peer));
    const { result: state } = read;
    this.volumeNames = new VolumeNames(state.volumes);
    const isBegun = state.found.voters.join() === machine.name && state.nodes.some(isTakenOver); // T2
    if (isBegun && state.gaveWayTo === undefined) return assertRunning(read, new Map());
    const found = await this.#survey(state, machine);
    const { lines, summary, promised } = previewOf({
      state,
      self: machine.name,
      lost: found.lost,
      copyTimeOf: (volume) => ownCopyTime(directory, volume),
      nowMs: Date.now(),
    });
    this.print(paragraphs(this.verbose ? lines : summary, warnings(state, found)));
    if (!this.yes) await this.#confirm(found, () => this.#survey(state, machine)); // T1
    // The agent of this machine follows it even if its peer has given way, or was removed.
    forgetSigners(agentDirectory(directory));
    const begun = await this.#paused(() =>
      context.programs.recover({ ...peer, apply: true, lost: found.lost }),
    );
    this.print(`${machine.name} is now the only voter.\n`);
    return assertRunning(begun, promised);
  }

  #survey(state: LastState, machine: InstalledMachine): Promise<Survey> {
    return survey(state, {
      peer: (url) => stateOfPeer(url, this.directory),
      commitIndex: (url) =>
        this.#clientOf(url, machine)
          .cluster()
          .then(
            ({ commitIndex }) => commitIndex,
            () => 0,
          ),
      machine: isMachineOn,
    });
  }

  #clientOf(url: string, machine: InstalledMachine): OrionClient {
    return clientOfPeer({ ...machine, peers: [url] }, this.directory, machine.name);
  }

  /** A machine may return while the question is open. */
  async #confirm({ lost }: Survey, surveyAgain: () => Promise<Survey>): Promise<void> {
    const names = lost.length === 0 ? 'the other voters' : lost.join(' and ');
    await confirm(this.context, `this assumes that ${names} ${lost.length === 1 ? 'is' : 'are'} turned off`);
    if ((await surveyAgain()).lost.join() !== lost.join())
      throw new OrionError(
        'CONFLICT',
        'other machines respond now, so nothing was changed: repeat the command',
      );
  }

  async #paused<Result>(work: () => Promise<Result>): Promise<Paused<Result>> {
    const { directory, system } = this;
    try {
      return await withPeerPaused({ directory, system, starts: true }, work);
    } catch (error) {
      if (!isOrionError(error, 'DIRECTORY_LOCKED')) throw error;
      const message = 'the peer of this machine runs: stop orion with Ctrl-C, and repeat this command';
      throw new OrionError('DIRECTORY_LOCKED', message, { cause: error });
    }
  }

  /** `promised`: undefined if an earlier command has recovered the cluster. */
  async #failOverAll(
    client: OrionClient,
    { name, peers }: InstalledMachine,
    promised: Promised | undefined,
  ): Promise<void> {
    this.#updateContexts(peers);
    const { lost, failovers, blocked, volumes } = await untilAvailable(
      { runner: startedRunner },
      () => readRemainder(client, name),
      'the apps cannot fail over yet, so repeat this command',
    );
    this.volumeNames = new VolumeNames(volumes);
    await this.#confirmLosses(failovers.filter((one) => !isPromised(one, promised ?? new Map())));
    const done: Failover[] = [];
    for (const failover of failovers) if (await this.#failOver(client, failover)) done.push(failover);
    for (const line of failoverSummary(done)) this.print(`${line}\n`);
    for (const { volume, reason } of blocked)
      this.print(`${subjectOf(volume)} cannot fail over: ${reason}\n`);
    if (promised === undefined && failovers.length === 0)
      this.print(
        `${name} has taken over already: there is nothing ${blocked.length > 0 ? 'else ' : ''}to do.\n`,
      );
    for (const line of await aftermath(client, lost)) this.print(`${line}\n`);
  }

  /** A context from before this machine joined names only the lost ones. */
  #updateContexts([own = '', ...others]: InstalledMachine['peers']): void {
    try {
      addToContexts(callerOf(this.context.env, this.system), own, others);
    } catch (error) {
      this.say(`warning: ${messageOf(error)}; \`orion login ${own}\` gives you access`);
    }
  }

  async #confirmLosses(failovers: readonly Failover[]): Promise<void> {
    const facts = { nodeOf: () => undefined, nowMs: Date.now() };
    for (const { volume, target } of failovers)
      this.print(paragraphs(failoverWarning(volume, target, facts)));
    if (failovers.length > 0 && !this.yes)
      await confirm(this.context, 'this fails these volumes over, to finish the takeover');
  }

  /** Returns whether it has succeeded. One group's failure does not hold up the others. */
  async #failOver(client: OrionClient, failover: Failover): Promise<boolean> {
    const { volume, target } = failover;
    try {
      await failOver(client, failover);
      this.detail(`${subjectOf(volume)} ${outcomeText(target)}`);
      return true;
    } catch (error) {
      if (!isOrionError(error)) throw error;
      this.exitCode = exitFailed;
      this.say(`${subjectOf(volume)} did not fail over, so repeat this command: ${messageOf(error)}`);
      return false;
    }
  }
}

/** Undefined if the leader is gone, which a peer takes a moment to notice. */
async function nodesOfLeader(client: OrionClient): Promise<readonly Node[] | undefined> {
  try {
    return (await client.listAll('nodes')).items;
  } catch (error) {
    if (isOrionError(error, ...passingCodes)) return undefined;
    throw error;
  }
}

const subjectOf = (volume: Volume): string =>
  groupNamesOf(volume)
    .map((name) => `volume/${name}`)
    .join(', ');

const paragraphs = (...all: readonly (readonly string[])[]): string =>
  all.map((lines) => (lines.length === 0 ? '' : `${lines.join('\n')}\n\n`)).join('');

/** Returns `promised`. Throws UNREACHABLE if only the user can start the peer. */
function assertRunning({ isSupervised }: Paused<unknown>, promised: Promised): Promised {
  if (isSupervised) return promised;
  throw new OrionError(
    'UNREACHABLE',
    'the apps have not failed over yet, because orion does not run here: start it as before, and repeat this command',
  );
}
