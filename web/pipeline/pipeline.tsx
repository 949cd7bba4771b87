// Draws the pipeline of a job or run: a column for each stage, and a line for each entry of `after`.

import './pipeline.css';
import type { VNode } from 'preact';
import type { Job, Run } from '../../src/model/objects.ts';
import { runSeconds } from '../../src/views/explain/job-text.ts';
import { runSpan } from '../../src/views/model/job-state.ts';
import { pipelineOf, type PipelineStep } from '../../src/views/model/pipeline.ts';
import { formatDuration, printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { type Wire, Wires } from '../map/wires.tsx';
import { Panel } from '../ui/parts.tsx';
import { Badge, Link } from '../ui/text.tsx';

export function Pipeline({ of }: { readonly of: Job | Run }): VNode {
  const stages = pipelineOf(store.world, of);
  const wires = stages
    .flat()
    .flatMap(({ job: { metadata, spec } }) =>
      (spec.after ?? []).map((from): Wire => ({ kind: 'after', from, to: metadata.name })),
    );
  const scope = of.kind === 'Job' ? 'The newest run of each job' : 'The runs before and after this one';
  return (
    <Panel title="Pipeline" aside={<span class="small dim">{scope}</span>}>
      <div class="pipeline">
        <div class="stages">
          <Wires wires={wires} />
          {stages.map((steps, at) => (
            <ul aria-label={`Stage ${at + 1}`}>
              {steps.map((step) => (
                <Step {...step} isCurrent={step.job === of || step.run === of} />
              ))}
            </ul>
          ))}
        </div>
      </div>
    </Panel>
  );
}

function Step({ job, run, isCurrent }: PipelineStep & { readonly isCurrent: boolean }): VNode {
  const { name } = job.metadata;
  return (
    <li data-anchor={name} aria-current={isCurrent}>
      <p class="row spread">
        <Link to={{ kind: 'Job', name }} />
        <Badge {...(run ? runSpan(run) : { text: 'no run', tone: 'dim' })} />
      </p>
      {run && (
        <p class="row spread small">
          <Link to={{ kind: 'Run', name: run.metadata.name }} />
          <span class="dim">{formatDuration(runSeconds(run, store.context().now.wallMs))}</span>
        </p>
      )}
      {job.spec.after && <p class="small dim">after {printable(job.spec.after.join(', '))}</p>}
    </li>
  );
}
