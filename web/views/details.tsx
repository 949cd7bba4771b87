// The terminal UI's description of an object, as panels. Its fields start with a span in the tone `title`, and each further section with a
// heading after an empty line.

import type { VNode } from 'preact';
import type { Condition } from '../../src/model/metadata.ts';
import type { Line } from '../../src/views/model/cells.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { textOf } from '../../src/views/model/table.ts';
import { objectOf } from '../../src/views/model/world.ts';
import { describeLines } from '../../src/views/pages/describe.ts';
import { printable } from '../../src/views/text.ts';
import { useCurrentUsage } from '../live/responses.ts';
import { store } from '../live/store.ts';
import { Panel } from '../ui/parts.tsx';
import { Badge, Code, prose, spans, Time, withCode } from '../ui/text.tsx';
import type { About } from './lists.tsx';

/** The page has its own views of these sections, and of the field Cause. */
const replaced = new Set(['Conditions', 'Replicas', 'Events']);
/** The fields that are folded away: those of every object, and those of one kind. */
const bookkeeping = ['Name', 'Owner', 'Annotations', 'Created', 'Changed', 'Version'];
const internals: Readonly<Partial<Record<Ref['kind'], readonly string[]>>> = {
  Service: ['Labels', 'Revision', 'Placement', 'Runtime', 'Path', 'Restart', 'Stop'],
  Job: ['Labels', 'Placement', 'Runtime', 'Path', 'Restart', 'Stop'],
  Assignment: ['Labels', 'Pid', 'Runtime', 'Path', 'Restart', 'Stop'],
  Volume: ['Copying', 'Last pause', 'Directory', 'Epoch'],
  Node: ['Assignments'],
  Peer: ['Store', 'Match', 'Replication'],
};
const conditionTones = { True: 'good', False: 'bad', Unknown: 'warn' } as const;

function sectionsOf(lines: readonly Line[]): readonly (readonly Line[])[] {
  const sections: Line[][] = [[]];
  for (const line of lines) {
    if (line.length === 0) sections.push([]);
    else sections.at(-1)?.push(line);
  }
  return sections;
}

/** A line without a title continues the field above it. */
function sortFields(fields: readonly Line[], { kind }: Ref): Readonly<Record<'usual' | 'technical', Line[]>> {
  const sorted = { usual: [] as Line[], technical: [] as Line[] };
  const folded = new Set([...(kind === 'Peer' ? [] : bookkeeping), ...(internals[kind] ?? [])]);
  let title = '';
  for (const line of fields) {
    title = line[0]?.text.trim() || title;
    if (title !== 'Cause') sorted[folded.has(title) ? 'technical' : 'usual'].push(line);
  }
  return sorted;
}

export function Details({ subject }: About): VNode {
  const object = objectOf(store.world, subject);
  useCurrentUsage(object?.kind === 'Node' && object.status.capacity.gpus !== undefined);
  const [fields = [], ...sections] = sectionsOf(describeLines(subject, store.context()));
  const { usual, technical } = sortFields(fields.slice(1), subject); // The heading has the name and the state.
  const conditions = object !== undefined && 'conditions' in object.status ? object.status.conditions : [];
  return (
    <div class="cards wide">
      <Panel title="Details">
        <Fields fields={usual} />
        {technical.length > 0 && (
          <details>
            <summary class="dim">Technical details</summary>
            <Fields fields={technical} />
          </details>
        )}
        {conditions.length > 0 && (
          <Conditions
            conditions={conditions}
            isOpen={subject.kind !== 'Service' && conditions.some(({ status }) => status !== 'True')}
          />
        )}
      </Panel>
      {sections.map(([heading = [], ...lines]) => {
        const title = textOf(heading).trim();
        return (
          !replaced.has(title) && (
            <Panel title={title}>
              <Code lines={lines} />
            </Panel>
          )
        );
      })}
    </div>
  );
}

/** Other fields may have texts of the user, whose backticks stay. */
const hasCommand = (value: Line): boolean => textOf(value).includes('`orion ');

const Fields = ({ fields }: { readonly fields: readonly Line[] }): VNode => (
  <dl class="facts">
    {fields.map(([name, ...value]) => [
      name?.text.trim() && <dt>{printable(name.text)}</dt>,
      <dd>{hasCommand(value) ? prose(value) : spans(value)}</dd>,
    ])}
  </dl>
);

/** Those of a service stay folded, because its diagnosis explains them. */
const Conditions = ({
  conditions,
  isOpen,
}: {
  readonly conditions: readonly Condition[];
  readonly isOpen: boolean;
}): VNode => (
  <details open={isOpen}>
    <summary class="dim">Conditions</summary>
    <ul class="list">
      {conditions.map(({ type, status, message, lastTransitionTime }) => (
        <li>
          <p class="row spread">
            <span class="strong">
              {type} <Badge text={status} tone={conditionTones[status]} />
            </span>
            <Time at={lastTransitionTime} />
          </p>
          {message.split('\n').map((line) => (
            <p class="dim">{withCode(line)}</p>
          ))}
        </li>
      ))}
    </ul>
  </details>
);
