// A network in which each host is a network namespace, and the kernel drops real packets. It needs root, and runs any program.
// Firewall rules exist only inside these namespaces. They act on the receiving side, so that the sender gets no error.

import { spawnSync } from 'node:child_process';
import type { Delay } from '../../hosts/delay.ts';
import { Hosts } from '../../hosts/hosts.ts';
import { whyNoNamespaces } from '../../hosts/namespace.ts';
import { type Heal, type Host, type Link, linksFrom, type Network } from './network.ts';

/** Undefined where this network works. */
export const namespaceObstacle =
  whyNoNamespaces ??
  (spawnSync('unshare', ['--net', 'nft', 'add table ip probe']).status === 0
    ? undefined
    : '`nft` does not work (package nftables)');

export class NamespaceNetwork implements Network {
  readonly hosts: Hosts;
  #tables = 0;
  #moves = 0;

  private constructor(hosts: Hosts) {
    this.hosts = hosts;
  }

  static async start(names: readonly string[]): Promise<Network> {
    return new NamespaceNetwork(await Hosts.start(names));
  }

  host(name: string): Host {
    return this.hosts.box(name);
  }

  portsOf(): readonly [number, number] {
    return [6060, 7060];
  }

  async drop(links: readonly Link[], percent: number): Promise<Heal> {
    this.#tables += 1;
    const table = `table ip fault${this.#tables}`;
    const share = percent < 100 ? `numgen random mod 100 < ${percent}` : '';
    const receivers = [...new Set(links.map(([, to]) => to))];
    await Promise.all(
      receivers.map((host) => {
        const senders = links.filter(([, to]) => to === host).map(([from]) => from.address);
        const rule = `ip saddr { ${senders.join(', ')} } ${share} drop`;
        return this.#run(
          host,
          'nft',
          `${table} { chain input { type filter hook input priority 0; ${rule}; }; }`,
        );
      }),
    );
    return () => Promise.all(receivers.map((host) => this.#run(host, 'nft', `delete ${table}`)));
  }

  delay(host: Host, delay: Delay): Promise<Heal> {
    return this.hosts.box(host.name).delay(delay);
  }

  async halfOpen(host: Host, others: readonly Host[]): Promise<void> {
    const links = linksFrom([host], others);
    const heal = await this.drop(links, 100); // swallows the resets
    await this.#run(
      host,
      'ss',
      '--kill',
      '--tcp',
      '--numeric',
      links.map(([, to]) => `dst ${to.address}`).join(' or '),
    );
    await heal();
  }

  readdress(host: Host): void {
    this.#moves += 1;
    this.hosts
      .box(host.name)
      .readdress(`10.218.${8 + Math.floor(this.#moves / 250)}.${1 + (this.#moves % 250)}`);
  }

  close(): Promise<void> {
    return this.hosts.close();
  }

  async #run({ name }: Host, command: string, ...args: string[]): Promise<void> {
    const { exitCode, stderr } = await this.hosts.box(name).run(command, args);
    if (exitCode !== 0) throw new Error(`${command} ${args.join(' ')} failed on ${name}: ${stderr}`);
  }
}
