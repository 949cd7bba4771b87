// Finds the rules that ufw and firewalld lack, for `orion doctor`, `orion cluster init` and `orion cluster join`.
//
// The ports that the proxy serves are only reported: a firewall may be all that keeps a database from the internet. Those that the kernel
// carries need no rule.

import { defaultPorts } from '../../../model/network/default-ports.ts';
import { good, type Result, warning, wrong } from '../finding.ts';
import type { System } from '../system.ts';
import { isFirewalldActive, readFirewalld } from './firewalld.ts';
import { type Host, linkOf, needsOf } from './needs.ts';
import type { CommandLine, Need, Port } from './rules.ts';
import { isUfwActive, narrowUfw, readUfw } from './ufw.ts';

const firewalls = [
  { name: 'ufw', isActive: isUfwActive, read: readUfw },
  { name: 'firewalld', isActive: isFirewalldActive, read: readFirewalld },
];

/** Such as `ufw`. Empty if neither is active. */
export const firewallName = (system: System): string =>
  firewalls.flatMap(({ name, isActive }) => (isActive(system) ? name : [])).join(' and ');

/** Returns a function that lists the commands for the needs that are not admitted yet. Only root can read the rules. */
function readFirewalls(host: Host): (needs: readonly Need[]) => readonly CommandLine[] {
  const active = firewalls.flatMap(({ isActive, read }) =>
    isActive(host.system) ? read(host.system, linkOf(host)) : [],
  );
  return (needs) => {
    const commands = active.flatMap((admit) => needs.flatMap(admit));
    return [...new Map(commands.map((command) => [command.join(), command])).values()];
  };
}

const narrowingOf = (system: System): readonly CommandLine[] =>
  isUfwActive(system) ? narrowUfw(system) : [];

const tooWide = 'ufw admits the addresses of service names on all interfaces';

const listed = (commands: readonly CommandLine[]): string =>
  commands
    .map((words) => `\n  sudo ${words.map((word) => (word.includes(' ') ? `'${word}'` : word)).join(' ')}`)
    .join('');

const { discovery, ...tcpPorts } = defaultPorts;

export const openPortsHint = `open TCP ports ${Object.values(tcpPorts).join(', ')} and UDP port ${discovery} between all machines; \`orion doctor --fix\` on each does that for ufw and firewalld`;

export const fixHint = '`orion doctor --fix` shows the rules that orion needs, and adds them';

export function checkFirewall(host: Host, published: readonly Port[] = []): Result {
  const name = firewallName(host.system);
  if (name === '') return good('neither ufw nor firewalld is active');
  if (!host.system.isRoot) return warning(`${name} is active, and only root can read its rules`, fixHint);
  const commandsFor = readFirewalls(host);
  const missing = commandsFor(needsOf(host));
  if (missing.length > 0)
    return wrong(`${name} blocks traffic that orion needs`, `\`orion doctor --fix\` runs:${listed(missing)}`);
  const closed = published
    .map(({ port, protocol }) => ({ kind: 'port', port, protocol }) as const)
    .filter((need) => commandsFor([need]).length > 0);
  if (closed.length > 0)
    return warning(
      `${name} blocks ports of services or routes: ${closed.map(({ port, protocol }) => `${port}/${protocol}`).join(', ')}`,
      `open those that other machines should reach:${listed(commandsFor(closed))}`,
    );
  const narrowing = narrowingOf(host.system);
  if (narrowing.length > 0) return warning(tooWide, `\`orion doctor --fix\` runs:${listed(narrowing)}`);
  return good(`${name} admits the traffic that orion needs`);
}

interface Dialogue {
  readonly say: (text: string) => void;
  readonly agrees: () => Promise<boolean>;
}

/** Shows the rules that are missing or too wide, and corrects them if the user agrees. Returns false if some may be missing. Throws INTERNAL. */
export async function offerRules(host: Host, { say, agrees }: Dialogue): Promise<boolean> {
  const { system } = host;
  const name = firewallName(system);
  if (!system.isRoot) return name === '';
  const [missing, narrowing] = [readFirewalls(host)(needsOf(host)), narrowingOf(system)];
  if (missing.length + narrowing.length === 0) return true;
  if (missing.length > 0)
    say(`${name} blocks traffic that orion needs. These commands admit it:${listed(missing)}`);
  if (narrowing.length > 0) say(`${tooWide}. These commands admit only containers:${listed(narrowing)}`);
  if (!(await agrees())) return missing.length === 0;
  for (const command of [...missing, ...narrowing]) system.run(...command);
  say(
    `the rules were added to ${name}. Routes and the ports of processes stay closed: \`orion doctor\` shows how to open them`,
  );
  return true;
}
