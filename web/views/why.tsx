// The diagnosis of a service, replica, job or run: on its summary while it needs attention, and in full under "Why".

import './why.css';
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { NodeVerdict } from '../../src/model/scheduling/fit.ts';
import { isErrorLine } from '../../src/model/services/output.ts';
import { logSubjectOf } from '../../src/protocol/agent/logs.ts';
import { diagnoseIn, type Diagnosis as Findings, readable } from '../../src/views/explain/diagnosis.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { stateTones } from '../../src/views/model/states.ts';
import { plural } from '../../src/views/model/wording.ts';
import { objectOf } from '../../src/views/model/world.ts';
import { printable } from '../../src/views/text.ts';
import { mayDo } from '../actions/abilities.ts';
import { store } from '../live/store.ts';
import { pathOf } from '../paths.ts';
import { Icon } from '../ui/icon.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import { Badge, capitalized, withCode } from '../ui/text.tsx';
import type { About } from './lists.tsx';

/** A diagnosis reads every replica of the cluster, so it is not computed for each render. */
const refreshMs = 1_000;

const useFindings = (subject: Ref): Findings | undefined =>
  useMemo(
    () => diagnoseIn(store.world, subject, store.wallMs),
    [objectOf(store.world, subject), Math.floor(performance.now() / refreshMs)],
  );

export function Diagnosis({ subject }: About): VNode | null {
  const findings = useFindings(subject);
  return findings?.needsAttention === true && findings.cause !== '' ? (
    <Cause {...findings} notes={[]} />
  ) : null;
}

export function Why({ subject }: About): VNode {
  const findings = useFindings(subject);
  if (findings === undefined) return <Empty text="It was deleted." />;
  const { placement } = findings;
  return (
    <>
      <Cause {...findings} />
      {placement && (
        <Panel title={placement.summary}>
          <ul class="list">
            {placement.nodes.map((one) => (
              <Verdict key={one.node} {...one} />
            ))}
          </ul>
        </Panel>
      )}
    </>
  );
}

function Cause({ state, needsAttention, cause, where, output, next, log, notes }: Findings): VNode {
  const tone = !needsAttention ? 'good' : stateTones[state] === 'bad' ? 'bad' : 'warn';
  return (
    <section class="card stack panel diagnosis" aria-label="Diagnosis">
      <header>
        <Icon name={needsAttention ? 'alert' : 'check'} tone={tone} />
        <h2>{withCode(capitalized(cause) || `It is ${state}`)}</h2>
        {where && <p class="dim">{capitalized(printable(where))}</p>}
      </header>
      {output.length > 0 && (
        <pre class="listing notice">
          {output.map((line) => (
            <span class={isErrorLine(line) ? 'bad' : undefined}>{`${printable(line)}\n`}</span>
          ))}
        </pre>
      )}
      {(next ?? log) && (
        <div class="row spread">
          {next && (
            <p>
              <strong>Next:</strong> {withCode(next)}
            </p>
          )}
          {log && mayDo(logSubjectOf(log.source), 'logs') && (
            <a href={pathOf(logSubjectOf(log.source), 'logs') + (log.isPrevious ? '?log=previous' : '')}>
              Full output
            </a>
          )}
        </div>
      )}
      {notes.map((text) => (
        <p class="dim">{withCode(capitalized(text))}</p>
      ))}
    </section>
  );
}

function Verdict({ node, fits, filters }: NodeVerdict): VNode {
  const passed = filters.filter((one) => one.passed);
  return (
    <li class="verdict">
      <p class="strong">
        {node} <Badge text={fits ? 'fits' : 'does not fit'} tone={fits ? 'good' : 'bad'} />
      </p>
      {!fits && <Checks filters={filters.filter((one) => !one.passed)} />}
      <details class="small">
        <summary class="dim">{plural(passed.length, 'check')} passed</summary>
        <Checks filters={passed} />
      </details>
    </li>
  );
}

const Checks = ({ filters }: Pick<NodeVerdict, 'filters'>): VNode => (
  <dl class="facts">
    {filters.map(({ filter, passed, detail, remedy }) => (
      <>
        <dt>{filter}</dt>
        <dd class={passed ? undefined : 'bad'}>{withCode(readable(detail))}</dd>
        {remedy !== undefined && <dd>{withCode(remedy)}</dd>}
      </>
    ))}
  </dl>
);
