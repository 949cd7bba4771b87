// `orion doctor`: finds the faults of this machine, and prints a hint for each.

import type { Node } from '../../model/objects.ts';
import { isTrusted } from '../../model/security/node-trust.ts';
import { findProxies } from '../../platform/process/proxy-processes.ts';
import { exitFailed } from '../exit.ts';
import { outputOption, parseOutputFormat, rendered } from '../output/output.ts';
import { type Column, renderTable, type TableStyle } from '../output/table.ts';
import { examine } from './checks.ts';
import { askCluster, type ClusterFacts } from './cluster-facts.ts';
import { type Finding, good, warning, wrong } from './finding.ts';
import { examineInstallation } from './installed-checks.ts';
import { MachineCommand } from './machine-command.ts';
import { isSetUpByHand, readMachine } from './machine.ts';
import { askNeighbours } from './neighbours.ts';
import { agentProcess } from './processes.ts';
import { directoryOfServices } from './services.ts';
import { agentUnit, installedDaemons, programOfUnit } from './units.ts';

const columns: readonly Column<Finding>[] = [
  { title: 'CHECK', cell: ({ check }) => check },
  {
    title: 'STATE',
    cell: ({ state }) => state,
    tone: ({ state }) => (state === 'wrong' ? 'bad' : state),
  },
  { title: 'FOUND', cell: ({ found }) => found },
];

export class DoctorCommand extends MachineCommand {
  static override paths = [['doctor']];
  static override usage = {
    category: 'This machine',
    description: 'Check this machine, before and after it joins a cluster.',
    details:
      "Checks services, ports, clock, disk, certificates and names, and on a peer's machine lists the trusted nodes. On an installed machine, it also checks users, npm, the container engine, the proxy, builds, the shutdown order and limits. Each fault comes with a hint. Exits with status 1 if something is wrong.",
  };

  output = outputOption();

  protected override async run(): Promise<void> {
    const format = parseOutputFormat(this.output);
    if (this.hasRunAsRoot()) return;
    const { directory } = this;
    const isByHand = isSetUpByHand(directory) && directoryOfServices(this.system) === directory;
    const machine = isByHand ? undefined : readMachine(directory);
    const neighbours = machine === undefined ? [] : await askNeighbours(machine, directory);
    const cluster = machine && (await askCluster(machine, directory));
    const findings = [
      ...(isByHand ? [] : await examine({ machine, directory, neighbours, system: this.system })),
      ...(await this.#examineUnits(cluster)),
      ...examineTrust(cluster?.nodes),
    ];
    const views = {
      table: (all: readonly Finding[], style: TableStyle) => renderTable(columns, all, style) + hintsIn(all),
      names: (all: readonly Finding[]) => all.map(({ check }) => check),
    };
    this.print(await rendered(format, findings, views, this.tableStyle(format)));
    if (findings.some(({ state }) => state === 'wrong')) this.exitCode = exitFailed;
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
