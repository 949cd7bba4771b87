// Language models: the named files of nodes, such as weights, and the keys and usage of the gateways in proxies (src/proxy/llm/).

import type { AgentSession } from '../../server/dispatcher/agents.ts';
import type { Feature, FeatureHost } from '../../server/feature.ts';
import { gatewayRows } from './key-rows.ts';
import { FleetFiles } from './named-files.ts';
import { llmRoutes, llmSpec } from './routes.ts';

export const llmFeature = {
  spec: llmSpec,
  start: (host) => {
    const { peer, agents, usage, tunnels, security, log } = host;
    const freeBytesOf = (node: string): number => usage.diskOf(node)?.free ?? 0;
    const files = new FleetFiles({ controlPlane: peer, agents, freeBytesOf, log });
    agents.onReport('files', (node, report) => files.onReport(node, report));
    agents.onSession({ onEnd: (node) => files.forget(node) });
    recordUsage(host);
    const gatewayRow = gatewayRows(peer.view, () => security.tokenKeys);
    return { routes: llmRoutes(files, tunnels), ports: { gatewayRow } };
  },
} satisfies Feature;

/** A report may be dropped, because the proxy repeats it until it is in the state. */
function recordUsage({ propose, agents, logError }: FeatureHost): void {
  const recording = new WeakSet<AgentSession>();
  agents.onReport('model.usage', (_node, { report }, session) => {
    if (recording.has(session)) return;
    recording.add(session);
    const { term } = session;
    void propose(term, { kind: 'model.usage', fence: { term }, report })
      .catch(logError('failed to record the usage of models; will retry'))
      .finally(() => recording.delete(session));
  });
}
