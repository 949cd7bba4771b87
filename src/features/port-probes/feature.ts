// Port probes: finds the ports that nodes cannot reach on each other. The sessions of their agents say nothing about these.

import { probePorts } from '../../protocol/agent/checks.ts';
import type { Feature } from '../../server/feature.ts';
import { PortController } from './controller.ts';
import type { AgentPorts } from './plan.ts';

export const portProbeFeature = {
  start: ({ peer, propose, agents, clock, logError }) => {
    const agentPorts = new Map<string, AgentPorts>();
    const note = (node: string, ports: AgentPorts): void =>
      void agentPorts.set(node, { ...agentPorts.get(node), ...ports });
    agents.onReport('volumes.state', (node, { port }) => note(node, { copies: port }));
    agents.onReport('files', (node, { port }) => note(node, { files: port }));
    agents.onSession({ onEnd: (node) => agentPorts.delete(node) });
    const controller = new PortController({
      view: peer.view,
      cluster: () => peer.cluster(),
      agentPorts,
      ask: async (node, addresses) => (await agents.call(node, probePorts, { addresses }))?.outcomes,
      propose,
      nowMs: () => clock.monotonicMs(),
      onError: logError('failed to record the blocked ports of a node'),
    });
    return { controllers: [controller] };
  },
} satisfies Feature;
