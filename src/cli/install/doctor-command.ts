// `orion doctor`: finds the faults of this machine, and prints a hint for each.

import { Option } from 'clipanion';
import { existsSync } from 'node:fs';
import { findSyncProblem } from '../../../agent/volumes/devices/support.ts';
import { addressOfUrl } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Node } from '../../model/objects.ts';
import { blockedPorts } from '../../model/scheduling/node.ts';
import { isTrusted } from '../../model/security/node-trust.ts';
import { gaveWayText } from '../../model/takeover.ts';
import { findProxies } from '../../platform/process/proxy-processes.ts';
import { confirm } from '../confirm.ts';
import { ClusterAccess } from '../connection/cluster-access.ts';
import { exitFailed } from '../exit.ts';
import { outputOption, parseOutputFormat, rendered } from '../output/output.ts';
import { type Column, renderTable, type TableStyle } from '../output/table.ts';
import { examine } from './checks.ts';
import { askCluster, clientOfPeer, type ClusterFacts } from './cluster-facts.ts';
import { type Finding, good, runChecks, warning, wrong } from './finding.ts';
import { checkFirewall, firewallName, offerRules, openPortsHint } from './firewall/firewall.ts';
import { type Host, placeOfMachine } from './firewall/needs.ts';
import { examineInstallation } from './installed-checks.ts';
import { examineIsolation } from './isolation-check.ts';
import { MachineCommand } from './machine-command.ts';
import { isSetUpByHand, locateMachine } from './machine.ts';
import { askNeighbours, takeoverGivenWayTo } from './neighbours.ts';
import { agentProcess } from './processes.ts';
import { directoryOfServices } from './services.ts';
import { examineSheet } from './sheet/check.ts';
import { checkSync } from './synchronous.ts';
import { agentUnit, installedDaemons, programOfUnit } from './units.ts';

const columns: readonly Column<Finding>[] = [
  { title: 'CHECK', cell: ({ check }) => check },
  {
    title: 'STATE',
    cell: ({ state }) => state,
    tone: ({ state }) => (state === 'wrong' ? 'bad' : state),
  },
  { title: 'FOUND', cell: ({ found }) => found, isMessage: true },
];

export class DoctorCommand extends MachineCommand {
  static override paths = [['doctor']];
  static override usage = {
    category: 'This machine',
    description: 'Check this machine, before and after it joins a cluster.',
    details:
      "Checks services, ports, firewall, clock, disk, certificates, names, isolation and the support for synchronous volumes, and on a peer's machine lists the trusted nodes. On an installed machine, it also checks users, npm, the container engine, the proxy, builds, the shutdown order and limits. Each fault comes with a hint. Exits with status 1 if something is wrong.",
    examples: [["Open orion's ports in ufw or firewalld", '$0 doctor --fix']] as [string, string][],
  };

  output = outputOption();
  fix = Option.Boolean('--fix', false, {
    description: 'Show the rules that ufw or firewalld lacks, and add them',
  });
  yes = Option.Boolean('--yes', false, { description: 'With --fix: do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const format = parseOutputFormat(this.output);
    if (this.yes && !this.fix) throw new OrionError('USAGE', '--yes needs --fix');
    if (this.hasRunAsRoot()) return;
    const { directory, system } = this;
    if (this.fix && !system.isRoot && firewallName(system) !== '') {
      // Root has another default directory.
      return existsSync(directory) ? this.runAsRoot('--data-dir', directory) : this.runAsRoot();
    }
    const isByHand = isSetUpByHand(directory) && directoryOfServices(system) === directory;
    const machine = isByHand ? undefined : locateMachine(directory);
    const neighbours = machine === undefined ? [] : await askNeighbours(machine, directory);
    const cluster = machine && (await askCluster(machine, directory));
    const peers = neighbours.map(({ url }) => addressOfUrl(url).host);
    const members = [...peers, ...(cluster?.nodes ?? []).map(({ status }) => status.address)];
    const host = (): Host => ({
      system,
      directory,
      place: placeOfMachine(machine, directory),
      members,
      peers,
    });
    if (this.fix) await this.#openFirewall(host(), machine !== undefined);
    const node = cluster?.nodes?.find(({ metadata }) => metadata.name === machine?.name);
    // The agent may be root although this command is not.
    const syncProblem = await findSyncProblem(node?.status.lacks === undefined);
    const takeover = machine && (await takeoverGivenWayTo(machine, directory));
    const findings = [
      ...(takeover === undefined
        ? []
        : [{ check: 'takeover', ...wrong(`${takeover.peer} has taken over`, gaveWayText(takeover)) }]),
      ...(isByHand ? [] : await examine({ machine, directory, neighbours, system })),
      ...(await runChecks(
        { firewall: () => checkFirewall(host(), cluster?.published) },
        undefined,
        openPortsHint,
      )),
      cluster?.isWitness === true
        ? { check: 'witness', ...good('this machine only votes, and needs no container engine') }
        : { check: 'sync', ...checkSync({ ...node?.status.sync, problem: syncProblem }, cluster?.volumes) },
      ...examineProbes(cluster?.nodes),
      ...(await this.#examineUnits(cluster)),
      ...examineTrust(cluster?.nodes),
      ...(machine && cluster ? await examineSheet(clientOfPeer(machine, directory)) : []),
      ...(await examineIsolation(() =>
        machine === undefined || machine.role === 'agent'
          ? new ClusterAccess({ peers: undefined, context: undefined, env: this.context.env }).client
          : clientOfPeer(machine, directory),
      )),
    ];
    const views = {
      table: (all: readonly Finding[], style: TableStyle) => renderTable(columns, all, style) + hintsIn(all),
      names: (all: readonly Finding[]) => all.map(({ check }) => check),
    };
    this.print(await rendered(format, findings, views, this.tableStyle(format)));
    if (findings.some(({ state }) => state === 'wrong')) this.exitCode = exitFailed;
  }

  async #openFirewall(host: Host, isSecure: boolean): Promise<void> {
    const agrees = async (): Promise<boolean> => {
      if (!isSecure)
        this.say('warning: for an insecure cluster, add rules that admit only its own machines instead');
      if (!this.yes)
        await confirm(this.context, 'this changes the firewall, and opens any listed port to all addresses');
      return true;
    };
    await offerRules(host, { say: (text) => this.say(text), agrees });
  }

  async #examineUnits(cluster: ClusterFacts | undefined): Promise<readonly Finding[]> {
    const { directory, system } = this;
    if (!system.isRoot || directoryOfServices(system) !== directory) return [];
    const daemons = installedDaemons(system);
    const program = programOfUnit(agentUnit, system);
    const agent = daemons.agent && agentProcess(daemons.agent.dataDir);
    if (agent === undefined || program === undefined) {
      return [
        {
          check: 'agent',
          ...wrong('it is not running, so further checks are skipped', 'see `journalctl -u orion-agent`'),
        },
      ];
    }
    return examineInstallation({ system, daemons, program, agent, proxies: findProxies(), cluster });
  }
}

function hintsIn(findings: readonly Finding[]): string {
  const lines = findings.flatMap(({ check, remedy }) =>
    remedy === undefined ? [] : [`${check}: ${remedy}\n`],
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

/** Only a warning, since the cause may be on another machine, and the probes follow a fix with a delay. */
function examineProbes(nodes: readonly Node[] = []): readonly Finding[] {
  const found = nodes.flatMap((node) => blockedPorts(node)?.message.split('. ', 1) ?? []);
  if (found.length === 0) return [];
  return [{ check: 'probes', ...warning(`at the last probe, ${found.join('; ')}`, openPortsHint) }];
}

const namesOf = (nodes: readonly Node[]): string => nodes.map(({ metadata }) => metadata.name).join(', ');

/**
 * Lists the trusted nodes, and warns of those that no admin has decided on. It finds nothing where trust has no meaning, or if
 * this machine cannot ask.
 */
export function examineTrust(nodes: readonly Node[] = []): readonly Finding[] {
  if (nodes.every(({ status }) => status.defaultTrust === undefined)) return [];
  const trusted = nodes.filter(isTrusted);
  const found = trusted.length === 0 ? 'no node is trusted' : `trusted: ${namesOf(trusted)}`;
  const inherited = trusted.filter(
    ({ spec, status }) => spec.trusted === undefined && status.defaultTrust === 'inherited',
  );
  const name = inherited[0]?.metadata.name;
  if (name === undefined) return [{ check: 'trust', ...good(found) }];
  const result = warning(
    `${found}; only because they are from before the upgrade or the lock: ${namesOf(inherited)}`,
    `decide for each, with \`orion node trust ${name}\` or \`orion node untrust ${name}\``,
  );
  return [{ check: 'trust', ...result }];
}
