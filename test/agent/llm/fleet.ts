// The named files of several agents, connected to the leader's planner without sessions.

import { lookup } from 'node:dns';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { NamedFiles } from '../../../agent/llm/named-files.ts';
import { FleetFiles } from '../../../src/features/llm/named-files.ts';
import type { Credentials } from '../../../src/platform/pki/credentials.ts';
import type { AgentDown } from '../../../src/protocol/agent/agent.ts';
import { Lab, ownCapabilities } from '../../state/lab.ts';

export class Fleet {
  readonly lab: Lab;
  leader: FleetFiles;
  readonly #agents = new Map<string, NamedFiles>();

  constructor(lab = new Lab()) {
    this.lab = lab;
    this.leader = this.newLeader();
  }

  newLeader(): FleetFiles {
    const { lab } = this;
    return new FleetFiles({
      controlPlane: {
        view: lab.state,
        controlTerm: () => lab.fence.term,
        proposeAsLeader: async (_term, body) => ({ result: lab.run(body), index: lab.state.appliedIndex }),
      },
      agents: { send: (node, message) => this.#deliver(node, message) },
      freeBytesOf: () => 0,
      log: () => {},
    });
  }

  async add(node: string, credentials?: Credentials): Promise<NamedFiles> {
    this.lab.register(node, { capabilities: ownCapabilities });
    const directory = mkdtempSync(join(tmpdir(), 'orion-files-'));
    const agent = new NamedFiles({
      directory,
      credentials: { current: credentials, onChange: () => () => {} },
      members: () => undefined,
      insecure: false,
      lookup,
      assigned: () => [],
      send: (report) => {
        if (this.#agents.has(node)) this.leader.onReport(node, report);
        return true;
      },
      timing: { retryMs: 5, sweepMs: 3_600_000 },
      log: () => {},
    });
    mkdirSync(agent.store.directory);
    this.#agents.set(node, agent);
    onTestFinished(() => {
      agent.close();
      rmSync(directory, { recursive: true });
    });
    await agent.report();
    return agent;
  }

  lose(node: string): void {
    this.#agents.get(node)?.close();
    this.#agents.delete(node);
    this.leader.forget(node);
    this.lab.nodeState(node, 'unknown');
  }

  #deliver(node: string, message: AgentDown): boolean {
    if (message.type === 'files.plan') this.#agents.get(node)?.onPlan(message);
    return true;
  }
}
