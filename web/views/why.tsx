// Why a service runs where it does, or nowhere: the verdict of each scheduler filter on each node. For a job, also why it runs or waits.

import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { bindingLines } from '../../src/model/services/binding.ts';
import { appLines } from '../../src/views/explain/why-app.ts';
import { whyJob } from '../../src/views/explain/why-job.ts';
import { validatePlaces, type NodeVerdict } from '../../src/views/explain/why.ts';
import { closest } from '../../src/views/kinds/owners.ts';
import { plural } from '../../src/views/model/wording.ts';
import { printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { Icon } from '../ui/icon.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import { Badge, capitalized, withLocalTimes } from '../ui/text.tsx';
import type { About } from './lists.tsx';
import { Rollout } from './rollout.tsx';

/** The verdicts depend on every replica of the cluster, so they are not computed for each render. */
const refreshMs = 2_000;

export function Why({ subject }: About): VNode {
  return useMemo(() => <Explanation subject={subject} />, [Math.floor(performance.now() / refreshMs)]);
}

function Explanation({ subject }: About): VNode {
  const { world, wallMs } = store;
  const facts = {
    services: [...world.services.values()],
    jobs: [...world.objects.Job.values()],
    nodes: [...world.nodes.values()],
    assignments: [...world.assignments.values()],
    wallMs,
  };
  const job = world.objects.Job.get(closest(world, subject, 'Job')?.name ?? '');
  if (job !== undefined) {
    const { summary, isHealthy, details, nodes } = whyJob(job, {
      ...facts,
      runs: world.runsOfJob(job.metadata.name),
    });
    return (
      <>
        <div class="card stack panel">
          <h2 class={isHealthy ? 'good' : 'bad'}>{capitalized(printable(withLocalTimes(summary)))}</h2>
          {details.map((text) => (
            <p>{printable(withLocalTimes(text))}</p>
          ))}
        </div>
        <Verdicts verdicts={nodes} />
      </>
    );
  }
  const service = world.services.get(closest(world, subject, 'Service')?.name ?? '');
  if (service === undefined) return <Empty text="The service is gone." />;
  const replica = subject.kind === 'Assignment' ? world.assignments.get(subject.name) : undefined;
  const verdicts = validatePlaces(service, facts, replica);
  return (
    <>
      <Rollout name={service.metadata.name} />
      {[...appLines(service, facts), ...bindingLines(service)].map((text) => (
        <p>{capitalized(printable(text))}.</p>
      ))}
      <p>
        {replica === undefined ? 'One more replica' : 'This replica'} fits{' '}
        {verdicts.filter(({ fits }) => fits).length} of {plural(verdicts.length, 'node')}.
      </p>
      <Verdicts verdicts={verdicts} />
    </>
  );
}

const Verdicts = ({ verdicts }: { readonly verdicts: readonly NodeVerdict[] }): VNode => (
  <div class="cards">
    {verdicts.map(({ node, fits, filters }) => (
      <Panel
        key={node}
        title={node}
        aside={<Badge text={fits ? 'fits' : 'does not fit'} tone={fits ? 'good' : 'bad'} />}
      >
        <dl class="facts small">
          {filters.map(({ filter, passed, detail, remedy }) => (
            <>
              <dt>
                <Icon name={passed ? 'check' : 'cross'} tone={passed ? 'good' : 'bad'} /> {filter}
                {!passed && <span class="visually-hidden"> fails</span>}
              </dt>
              <dd class={passed ? undefined : 'bad'}>{printable(detail)}</dd>
              {remedy !== undefined && <dd>{printable(remedy)}</dd>}
            </>
          ))}
        </dl>
      </Panel>
    ))}
  </div>
);
