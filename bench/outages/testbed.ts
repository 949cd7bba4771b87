// One system in a network of its own, with the client that all systems get. Faults act between the servers: the client reaches each.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import { longestGapMs, nowMs } from '../../test/chaos/history.ts';
import type { Reply } from '../../test/chaos/http.ts';
import { NamespaceNetwork } from '../../test/chaos/network/namespaces.ts';
import type { Heal, Host, Network } from '../../test/chaos/network/network.ts';
import { until } from '../../test/e2e/until.ts';
import { isSuccess, type Server, type ServerProcess, type System } from './system.ts';

const names = ['a', 'b', 'c'];
const writeEveryMs = 50;
const writeTimeoutMs = 5_000;
const warmUpMs = 2_000;
const recoveryMs = 120_000;

export type Fault = (stage: {
  readonly network: Network;
  readonly hosts: readonly Host[];
  readonly leader: ServerProcess;
  readonly follower: ServerProcess;
}) => Heal | Promise<Heal>;

export interface Sample {
  /** The longest time without an acknowledged write while the fault lasted. */
  readonly outageMs: number;
  /** Of each write that was sent during the fault; infinite if it failed. */
  readonly latenciesMs: readonly number[];
}

export class Testbed {
  readonly #directory = mkdtempSync(join(tmpdir(), 'orion-outages-'));
  #network: Network | undefined;
  #servers: readonly Server[] = [];
  #writes = 0;

  async start(system: System): Promise<void> {
    const network = await NamespaceNetwork.start(names);
    this.#network = network;
    this.#servers = await system.start(
      names.map((name) => network.host(name)),
      this.#directory,
    );
  }

  /** Waits until every server accepts writes, and returns the leader. */
  untilHealthy(): Promise<Server> {
    const probe = async (): Promise<Server | undefined> => {
      await sleep(250);
      const replies = await Promise.all(this.#servers.map(() => this.#write()));
      if (!replies.every(isSuccess)) throw new Error(replies.map(({ text }) => text).join('\n'));
      const leads = await Promise.all(this.#servers.map((server) => server.leads()));
      return this.#servers[leads.indexOf(true)];
    };
    return until('every server accepts writes', probe, recoveryMs);
  }

  /** The client keeps its pace whatever the answers, so that a silent server does not hide that another one serves. */
  async measure(fault: Fault, holdMs: number): Promise<Sample> {
    await sleep(warmUpMs);
    const leader = (await this.untilHealthy()).process;
    const processes = this.#servers.map((server) => server.process);
    // The client starts first: a firewall rule acts before its command returns.
    const beginMs = nowMs();
    const sent = [this.#write()];
    const pace = setInterval(() => sent.push(this.#write()), writeEveryMs).unref();
    const heal = await fault({
      network: present(this.#network, 'the testbed has started'),
      hosts: processes.map(({ host }) => host),
      leader,
      follower: present(
        processes.find((one) => one !== leader),
        'there are three servers',
      ),
    });
    await sleep(holdMs);
    clearInterval(pace);
    const endMs = nowMs();
    await heal();
    const replies = await Promise.all(sent);
    const acknowledged = replies.filter(isSuccess).map(({ attempt }) => attempt);
    return {
      outageMs: longestGapMs(acknowledged, { beginMs, endMs }),
      latenciesMs: replies.map((reply) =>
        isSuccess(reply) ? reply.attempt.endMs - reply.attempt.beginMs : Infinity,
      ),
    };
  }

  async close(): Promise<void> {
    await this.#network?.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** To the servers in turn. */
  #write(): Promise<Reply> {
    this.#writes += 1;
    const server = present(this.#servers[this.#writes % names.length], 'each host has a server');
    return server.write(`key-${this.#writes}`, writeTimeoutMs);
  }
}
