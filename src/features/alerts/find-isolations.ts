// Finds nodes that repeatedly stop replicas because their lease expires.

import type { Facts, Finding } from './finding.ts';

/** The alert lasts while a node has had two such stops within this time. */
const windowMs = 86_400_000;

export const findIsolations = ({ view, nowMs }: Facts): readonly Finding[] =>
  [...view.nodes.values()].flatMap(({ metadata: { name }, status: { isolations = [] } }): Finding[] => {
    if (isolations.filter(({ at }) => Math.abs(nowMs - Date.parse(at)) < windowMs).length < 2) return [];
    const summary = `Node ${name} has stopped services more than once within a day, because it had no contact with the leader until their lease expired. Check its network and load, or raise \`failover.afterSeconds\`. \`orion events\` names the services.`;
    return [
      { kind: 'problem', alert: 'node-isolated', subject: name, severity: 'warning', summary, forMs: 0 },
    ];
  });
