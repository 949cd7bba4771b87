// The child processes of one `orion dev`: its peers and agents. Keeps dev.json up to date; the command
// decides what to print and when to stop.
//
// D1. A killed process is not restarted, except an agent that must stop its services at the end.
// D2. Services stop before the peers. An agent can stop its services without a peer.

import { join } from 'node:path';
import type { OrionClient } from '../../client/index.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { sleep } from '../../lib/until.ts';
import { openClient } from '../connection/open-client.ts';
import { Child } from './child.ts';
import { writeDevState, type DevProcess } from './dev-state.ts';
import { type DevDirectory, makeDirectory } from './directory.ts';
import { ownIdentity } from './process-identity.ts';

/** How long a start may take on a slow disk before it counts as failed, in milliseconds. */
const readyMs = 60_000;
/** How long a peer may take to stop before it is killed, in milliseconds. */
const peerStopMs = 10_000;
const pollMs = 100;

export interface DevClusterOptions {
  readonly directory: DevDirectory;
  readonly agentCount: number;
  readonly mainFile: string;
  /** A child exited unexpectedly. */
  readonly onLost: (child: Child, how: string) => void;
}

/** An agent that is root would write the names of services to the hosts file, routes and firewall of the user's own machine. */
function agentEnv(): Record<string, string> {
  return process.getuid?.() === 0 ? { ORION_NAMES: process.env['ORION_NAMES'] ?? 'off' } : {};
}

export class DevCluster {
  readonly peers: readonly Child[];
  readonly agents: readonly Child[];
  readonly client: OrionClient;
  readonly #options: DevClusterOptions;
  #stopping = false;

  constructor(options: DevClusterOptions) {
    const { path, configFile, config } = options.directory;
    const urls = config.peers.map((peer) => peer.api);
    this.#options = options;
    this.client = openClient(urls);
    this.peers = config.peers.map(({ id }) =>
      this.#child(id, ['peer', 'start', '--config', configFile, '--id', id, '--data-dir', join(path, id)]),
    );
    this.agents = Array.from({ length: options.agentCount }, (_, i) => {
      const id = `node-${i + 1}`;
      const place = ['--node-id', id, '--data-dir', join(path, id)];
      return this.#child(id, ['agent', 'start', '--peers', urls.join(','), ...place], agentEnv());
    });
  }

  #child(id: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): Child {
    const { directory, mainFile, onLost } = this.#options;
    const child: Child = new Child({
      id,
      mainFile,
      args,
      env,
      dataDir: join(directory.path, id),
      logFile: join(directory.path, 'logs', `${id}.log`),
      onExit: (how) => {
        this.#writeState();
        if (!this.#stopping) onLost(child, how);
      },
    });
    return child;
  }

  start(): void {
    makeDirectory(join(this.#options.directory.path, 'logs'));
    for (const child of [...this.peers, ...this.agents]) child.start();
    this.#writeState();
  }

  /** Resolves once every peer and node is ready. Throws if a child exits, or after a minute. */
  async untilReady(): Promise<void> {
    for (const { api, id } of this.#options.directory.config.peers) {
      await this.#until(`${id} is ready`, () => isReady(api));
    }
    for (const agent of this.agents) {
      await this.#until(`${agent.id} is ready`, async () => {
        const node = await this.client.get('nodes', agent.id);
        return node.status.state === 'ready';
      });
    }
  }

  async #until(what: string, probe: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + readyMs;
    let last = '';
    while (!this.#stopping) {
      const ended = [...this.peers, ...this.agents].find((child) => !child.running);
      if (ended !== undefined) throw failure(`${ended.id} exited during startup`, ended);
      try {
        if (await probe()) return;
      } catch (error) {
        last = messageOf(error);
      }
      if (performance.now() > deadline) {
        throw new OrionError(
          'INTERNAL',
          `waited ${readyMs / 1_000} s for "${what}", without success: ${last}`,
        );
      }
      await sleep(pollMs);
    }
  }

  /** Stops services, agents and peers, in that order. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(
      this.agents.map(async (agent) => {
        if (!agent.running) agent.start(); // D1
        await agent.stop(true);
      }),
    );
    await Promise.all(this.peers.map((peer) => peer.stopWithin(peerStopMs)));
  }

  /** Kills all children at once; services may keep running. */
  kill(): void {
    for (const child of [...this.agents, ...this.peers]) child.kill();
  }

  #writeState(): void {
    const { path, configFile, config } = this.#options.directory;
    writeDevState(path, {
      dev: ownIdentity(),
      config: configFile,
      peers: this.peers.map((child, i) => ({
        ...seen(child),
        api: config.peers[i]?.api ?? '',
        raft: config.peers[i]?.raft ?? '',
      })),
      agents: this.agents.map(seen),
    });
  }
}

function seen({ id, pid, dataDir, running }: Child): DevProcess {
  return { id, pid, dataDir, running };
}

async function isReady(api: string): Promise<boolean> {
  const { status, reasons } = await openClient([api]).health();
  if (status === 'ok') return true;
  throw new OrionError('NO_LEADER', reasons.join('; '));
}

function failure(what: string, child: Child): OrionError {
  return new OrionError('INTERNAL', `${what}; the end of ${child.logFile}:\n${child.logTail()}`);
}
