// Finds followed repositories that cannot be read, whose last commit is not deployed, or whose forge refuses commit statuses.

import type { Repository } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { shortCommit } from '../../views/commit-text.ts';
import { deploymentOf } from '../git/state/deployments.ts';
import { downNodes, type Facts, type Finding, withoutOutput } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

/** Errors that will not end by themselves. */
const refusedPattern =
  /denied|authentication failed|could not read (username|password)|host key|not found|not appear to be|no (default )?branch|error: 40[134]/i;

export function* findRepositories(facts: Facts): Generator<Finding> {
  for (const repository of facts.view.table('repository').values()) {
    if (repository.spec.paused) continue;
    yield* ofPoll(facts, repository);
    yield* ofDeployment(repository);
  }
}

function* ofPoll({ view, lastPoll }: Facts, { metadata: { name }, status }: Repository): Generator<Finding> {
  const reading = { alert: 'repository-failing', subject: name };
  const reporting = { alert: 'commit-status-failing', subject: name };
  const poll = lastPoll(name);
  if (poll === undefined) yield { kind: 'unknown', ...reading };
  else if (poll.error !== undefined) {
    const hasGit = workersOf(view.nodes.values()).some(
      (node) => node.status.state === 'ready' && node.status.git,
    );
    yield {
      kind: 'problem',
      ...reading,
      causes: hasGit ? [] : downNodes(view),
      severity: 'warning',
      summary: `Repository ${name} cannot be read: ${withoutOutput(poll.error)}`,
      forMs: refusedPattern.test(poll.error) ? builtInDelayMs.repositoryRefused : builtInDelayMs.repository,
    };
  }
  if (status.unreported.length === 0) return;
  const warning = poll?.warnings.at(-1);
  if (warning === undefined) yield { kind: 'unknown', ...reporting };
  else
    yield {
      kind: 'problem',
      ...reporting,
      causes: [`repository-failing/${name}`],
      severity: 'warning',
      summary: `Repository ${name}: ${withoutOutput(warning)}`,
      forMs: builtInDelayMs.planned,
    };
}

function ofDeployment(repository: Repository): readonly Finding[] {
  const { name } = repository.metadata;
  const deployment = deploymentOf(repository, name);
  if (deployment?.state !== 'failed') return [];
  const { commit, message = '', losses } = deployment;
  // A failed rollout begins its message with its service.
  const [service] = (losses === undefined && /^service\/[^:\s]+(?=: )/.exec(message)) || [];
  const lines = message.split('\n', service === undefined ? 2 : 1).map((line) => withoutOutput(line.trim()));
  const reason = losses === undefined ? lines.join(' ') : `it needs consent, see \`orion git sync ${name}\``;
  return [
    {
      kind: 'problem',
      alert: 'deployment-failed',
      subject: name,
      causes: service === undefined ? [] : [service],
      severity: 'warning',
      summary: `Commit ${shortCommit(commit.id)} of repository ${name} is not deployed: ${reason}`,
      forMs: service === undefined ? builtInDelayMs.brief : builtInDelayMs.service,
    },
  ];
}
