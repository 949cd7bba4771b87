// Collects the last output of a service or job from the agents, which mask its secrets (agent/secrets/masked-logs.ts).
// An agent that cannot do so contributes nothing.

import { jobNameOf } from '../../model/jobs/jobs.ts';
import type { Role } from '../../model/security/roles.ts';
import { hasUpstreamInput } from '../../model/security/secret-output.ts';
import { maskLogs } from '../../protocol/agent/masked-logs.ts';
import { usesSecretsNow } from '../../server/api/resources/logs.ts';
import { assistantLimits } from './limits.ts';
import type { Section } from './sections.ts';
import type { Sources } from './status.ts';

/** `service` may be `job/NAME`. */
export async function logSections(
  { view, agents }: Sources,
  service: string,
  role: Role,
  lines: number = assistantLimits.logLines,
): Promise<readonly Section[]> {
  // Masking cannot find a transformed secret, so this role gets no output of replicas with secrets.
  const isReadonly = role === 'readonly';
  const isHidden = isReadonly && usesSecretsNow(view, { service });
  // An agent cannot mask the secrets of another job in an input. Its last report may be of a run that is no longer kept.
  const job = jobNameOf(service) ?? '';
  const hasOutputs = view.runsOf(job).some(hasUpstreamInput);
  const withoutSecrets =
    isReadonly || hasOutputs || (view.table('job').get(job)?.spec.after ?? []).length > 0;
  const hosts = view
    .assignmentsOfService(service)
    .toSorted((a, b) => b.status.restarts - a.status.restarts)
    .map(({ spec }) => spec.node);
  // Other nodes may have had a replica that has ended.
  const ready = [...view.nodes.values()].filter(({ status }) => status.state === 'ready');
  const nodes = [...new Set([...hosts, ...ready.map(({ metadata }) => metadata.name)])];
  const notes = isHidden ? ['Withheld: the log may contain secrets, and needs the role developer.'] : [];
  if (hasOutputs)
    notes.push('Withheld: the logs of runs that get the output of another job, which may have its secrets.');
  const sections = await Promise.all(
    nodes.slice(0, assistantLimits.logNodesMax).map(async (node) => {
      const request = { service, lines, ...(withoutSecrets && { withoutSecrets }) };
      const logs = (await agents.call(node, maskLogs, request))?.logs;
      if (logs === undefined && hosts.includes(node))
        notes.push(`Withheld: the agent of ${node} does not respond.`);
      return (logs ?? []).map(({ index, revision, reportedAt, text }): Section => {
        const source = reportedAt === undefined ? 'Log' : `Report from ${reportedAt}`;
        const title = `${source} of ${service}, replica ${index}, revision ${revision}, on ${node}`;
        return { title, lines: text.split('\n').filter((line) => line.trim() !== ''), isLog: true };
      });
    }),
  );
  return [...sections.flat(), { title: `Log of ${service}`, lines: notes }];
}
