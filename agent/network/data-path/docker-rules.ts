// Keeps a copy of Docker's iptables rules, and puts back those that another program has removed. Without its chains, Docker cannot even
// start a container.
//
// D1. The copy is replaced whenever the rules are intact. It outlasts the agent, but not the daemon, whose settings may have changed.
// D2. Rules are only added, and only Docker's. Those of the user in DOCKER-USER return if the chain was lost or flushed with the others.
// D3. The rules of a container or a bridge that has gone do not return.
// D4. If a rule of the user cannot return, or its chain was emptied, the ports that Docker publishes to other machines stay closed:
//     it may have protected them.
//
// Why not ask Docker: it writes its rules again only for firewalld, and at its start. A restart would stop every container.

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { parseJson } from '../../../src/lib/json.ts';
import type { Engine } from '../../../src/platform/engine/engine.ts';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import type { Tables } from '../../../src/platform/net/iptables.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { bootId } from '../../runtimes/process/process-table.ts';
import { configure } from '../tools.ts';
import type { BridgePort, EngineRules, Loss } from './bridge-ports.ts';
import type { Ruleset } from './ruleset.ts';

const copySchema = z.object({
  daemon: z.string(),
  /** The id of each container by its addresses, and that of each network by its bridge. */
  owners: z.record(z.string(), z.string()),
  tables: z.record(z.string(), z.array(z.string()).readonly()),
  /** D4. The chains of the table `filter` that had rules. */
  filled: z.array(z.string()).readonly().optional(),
});

type Copy = Readonly<z.infer<typeof copySchema>>;

interface Network {
  readonly Id: string;
  readonly Name: string;
  readonly Options?: Readonly<Record<string, string>> | null;
}

const closedPorts =
  'the rules behind DOCKER-USER were removed, so the ports of your own containers stay closed: restore those rules, and run `sudo systemctl restart docker`';

export class DockerRules implements EngineRules {
  readonly #engine: Engine;
  readonly #path: string;
  #copy: Copy | undefined;

  /** `directory`: the agent's. */
  constructor(engine: Engine, directory: string) {
    this.#engine = engine;
    this.#path = join(directory, 'docker-rules.json');
  }

  async findLoss({ iptables }: Ruleset, all: readonly BridgePort[]): Promise<Loss | undefined> {
    const networks = await this.#engine.ask<readonly Network[]>({ path: '/networks', isBackground: true });
    // Docker creates its default network again at each start.
    const daemon = `${bootId} ${networks.find(({ Name }) => Name === 'bridge')?.Id}`;
    const owners = Object.fromEntries([
      ...networks.map((network) => [bridgeOf(network), network.Id] as const),
      ...all.map(({ address, container }) => [address, container] as const),
    ]);
    this.#copy ??= copySchema.safeParse(parseJson(readOr(this.#path))).data;
    const copy = this.#copy?.daemon === daemon ? this.#copy : undefined;
    const script = copy === undefined ? '' : restorationOf(copy, iptables, owners);
    // Docker removes other rules itself, a moment before it stops listing their container or network.
    const ports = all.filter(({ subnet }) => script.includes(` -s ${subnet} ! -o `));
    if (ports.length > 0 || /^-I [A-Z]+ \d+ (?!.*-[io] ).*-j DOCKER/m.test(script))
      return {
        ports,
        hint: 'sudo systemctl restart docker',
        ...(copy !== undefined && isUnprotected(copy, iptables) && { warning: closedPorts }),
        restore: () => configure('iptables-restore', ['--noflush', '--wait'], { input: script }),
      };
    this.#keep({
      daemon,
      owners,
      tables: rulesOfDocker(iptables, networks.map(bridgeOf)),
      filled: filledChainsOf(iptables),
    }); // D1
    return undefined;
  }

  #keep(copy: Copy): void {
    if (isDeepStrictEqual(copy, this.#copy)) return;
    this.#copy = copy;
    try {
      replaceFile(this.#path, `${JSON.stringify(copy)}\n`);
    } catch {
      // The disk is full. This agent still has the copy.
    }
  }
}

const bridgeOf = ({ Id, Options }: Network): string =>
  Options?.['com.docker.network.bridge.name'] ?? `br-${Id.slice(0, 12)}`;

const chainOf = (line: string): string => /^(?::|-A )(\S+)/.exec(line)?.[1] ?? '';
const mentions = (line: string, names: readonly string[]): boolean =>
  line.split(/[ /:]/).some((word) => names.includes(word));

/** In FORWARD, users have rules for bridges, too. */
const bridgeRule =
  /^-A (PREROUTING |POSTROUTING |FORWARD (-o \S+ -m conntrack --ctstate RELATED,ESTABLISHED|-i (\S+) (! )?-o \3) -j )/;

/** Docker's chains, the jumps to them, and its rules for bridges and loopback ports in the built-in chains (D2). */
export function rulesOfDocker(tables: Tables, bridges: readonly string[]): Tables {
  const isOfDocker = (line: string): boolean =>
    /^(:|-A |-A [A-Z]+ .*-j )DOCKER|^-A PREROUTING -d 127\.\S+ ! -i lo .*-j DROP/.test(line) ||
    (bridgeRule.test(line) && mentions(line, bridges));
  return Object.fromEntries(Object.entries(tables).map(([name, lines]) => [name, lines.filter(isOfDocker)]));
}

/** The input for `iptables-restore --noflush` that adds to `current` what it lacks of the copy. */
export function restorationOf(copy: Omit<Copy, 'daemon'>, current: Tables, owners: Copy['owners']): string {
  const gone = Object.keys(copy.owners).filter((name) => copy.owners[name] !== owners[name]); // D3
  const staysClosed = (line: string): boolean =>
    /^(?!.* -d 127\.).* -j DNAT |^-A DOCKER -d .* -j ACCEPT$/.test(line) && isUnprotected(copy, current);
  return Object.entries(copy.tables)
    .map(([table, lines]) => {
      const added = additionsTo(
        current[table] ?? [],
        lines.filter((line) => !mentions(line, gone) && !staysClosed(line)),
      );
      return added.length === 0 ? '' : `*${table}\n${added.join('\n')}\nCOMMIT\n`;
    })
    .join('');
}

export const filledChainsOf = ({ filter = [] }: Tables): readonly string[] => [
  ...new Set(filter.filter((line) => line.startsWith('-A ')).map(chainOf)),
];

/** Whether a saved rule of the user cannot be restored, so that published ports must stay closed (D4). */
function isUnprotected(
  { tables: { filter = [] }, filled = [] }: Omit<Copy, 'daemon'>,
  current: Tables,
): boolean {
  const stillFilled = filledChainsOf(current);
  const isEmptied = (chain: string): boolean => filled.includes(chain) && !stillFilled.includes(chain);
  const kept = (current['filter'] ?? []).map(chainOf).filter((chain) => !isEmptied(chain));
  const chains = new Set([...kept, ...filter.map(chainOf)]);
  return filter.some((line) => chainOf(line) === 'DOCKER-USER' && !canReturn(line, chains));
}

/** A jump to a lost chain of another program, such as ufw-user-forward, would fail the whole table. */
function canReturn(rule: string, chains: ReadonlySet<string>): boolean {
  const target = / -[jg] (\S+)$/.exec(rule)?.[1];
  return target === undefined || chains.has(target) || /^(ACCEPT|DROP|RETURN|MASQUERADE|LOG)$/.test(target);
}

/** Each missing rule follows the one that preceded it in `wanted`. */
function additionsTo(current: readonly string[], wanted: readonly string[]): readonly string[] {
  const additions = wanted.filter((line) => line.startsWith(':') && !current.includes(line));
  const chains = new Set([...current, ...wanted].map(chainOf));
  for (const chain of new Set(wanted.map(chainOf))) {
    const prefix = `-A ${chain} `;
    const rules = current.filter((line) => line.startsWith(prefix));
    if (chain === 'DOCKER-USER' && (rules.length > 0 || current.includes(`-A FORWARD -j ${chain}`))) continue; // D2
    let position = 0;
    for (const rule of wanted.filter((line) => line.startsWith(prefix) && canReturn(line, chains))) {
      if (!rules.includes(rule)) {
        rules.splice(position, 0, rule);
        additions.push(`-I ${chain} ${position + 1} ${rule.slice(prefix.length)}`);
      }
      position = rules.indexOf(rule) + 1;
    }
  }
  return additions;
}
