// Sets up the machine for the names of services: a route, an nftables table (rules.ts) and lines in /etc/hosts.
//
// M1. Each is marked with a number that follows from the agent's directory, so the agents of one machine leave each other's alone.
// M2. The route is `local`: the proxy can listen on every address in it, and containers reach these through their gateway.

import { resolve } from 'node:path';
import { fnv1a } from '../../../src/lib/fnv.ts';
import { routedRange } from '../../../src/model/network/service-address.ts';
import { replaceTable } from '../tables.ts';
import { ip, nft } from '../tools.ts';
import { type Hosts, updateSharedHosts } from './hosts-file.ts';

export class MachineNames {
  readonly #hostsFile: string;
  /** Of the table, and the comment of the lines. */
  readonly #mark: string;
  readonly #route: readonly string[];
  /** As last loaded. */
  #rules: string | undefined;

  /** `directory`: the agent's. `root`: a prefix of the hosts file's path. */
  constructor(directory: string, root = '') {
    const id = fnv1a(resolve(directory)); // M1
    this.#hostsFile = `${root}/etc/hosts`;
    this.#mark = `orion_${id}`;
    this.#route = ['local', routedRange, 'dev', 'lo', 'metric', String(id)];
  }

  /** Also restores what another program has removed. */
  async route(rules: string): Promise<void> {
    if (rules !== this.#rules || !(await succeeds(nft('list', 'chain', 'ip', this.#mark, 'guard')))) {
      await replaceTable(`ip ${this.#mark}`, rules);
      this.#rules = rules;
    }
    await ip('route', 'replace', ...this.#route);
  }

  async writeHosts(hosts: Hosts): Promise<void> {
    await updateSharedHosts(this.#hostsFile, hosts, this.#mark);
  }

  /** Also removes what an earlier agent has left. Starts no program on a machine that never had names. */
  async remove(): Promise<void> {
    const hadHosts = await updateSharedHosts(this.#hostsFile, new Map(), this.#mark);
    if (!hadHosts && this.#rules === undefined) return;
    this.#rules = undefined;
    // Neither survives a reboot.
    await succeeds(ip('route', 'delete', ...this.#route));
    await succeeds(replaceTable(`ip ${this.#mark}`));
  }
}

const succeeds = (work: Promise<void>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );
