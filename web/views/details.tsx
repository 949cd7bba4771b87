// The terminal UI's description of an object, as panels. Its fields start with a span in the tone `title`, and each further section with a
// heading after an empty line.

import type { VNode } from 'preact';
import type { Condition } from '../../src/model/metadata.ts';
import type { Line } from '../../src/views/model/cells.ts';
import { objectOf } from '../../src/views/model/refs.ts';
import { textOf } from '../../src/views/model/table.ts';
import { describeLines } from '../../src/views/pages/describe.ts';
import { printable } from '../../src/views/text.ts';
import { useCurrentUsage } from '../live/responses.ts';
import { store } from '../live/store.ts';
import { Panel } from '../ui/parts.tsx';
import { Badge, Code, spans, Time, withLocalTimes } from '../ui/text.tsx';
import type { About } from './lists.tsx';

/** The page has its own views of these sections. */
const replaced = new Set(['Conditions', 'Replicas', 'Events']);
const conditionTones = { True: 'good', False: 'bad', Unknown: 'warn' } as const;

function sectionsOf(lines: readonly Line[]): readonly (readonly Line[])[] {
  const sections: Line[][] = [[]];
  for (const line of lines) {
    if (line.length === 0) sections.push([]);
    else sections.at(-1)?.push(line);
  }
  return sections;
}

/** Only in fields that hold times: commands and output stay as they are. A field without a name continues the one before. */
function localized(fields: readonly Line[]): readonly Line[] {
  let name = '';
  return fields.map((line) => {
    name = line[0]?.text.trim() || name;
    return /tick|^(Started|Created|Changed|Seen|Ready|Deadline|Expires|Valid|Next order|Unused since|Copies|Last backup|Last test)$/i.test(
      name,
    )
      ? line.map(({ text, tone }) => ({ text: withLocalTimes(text), tone }))
      : line;
  });
}

export function Details({ subject }: About): VNode {
  const object = objectOf(store.world, subject);
  useCurrentUsage(object?.kind === 'Node' && object.status.capacity.gpus !== undefined);
  const [fields = [], ...sections] = sectionsOf(describeLines(subject, store.context()));
  const conditions = object !== undefined && 'conditions' in object.status ? object.status.conditions : [];
  return (
    <div class="cards wide">
      <Panel title="Details">
        <Fields fields={fields} />
      </Panel>
      {conditions.length > 0 && <Conditions conditions={conditions} />}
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

const Fields = ({ fields }: { readonly fields: readonly Line[] }): VNode => (
  <dl class="facts">
    {localized(fields).map(([name, ...value]) => [
      name?.text.trim() && <dt>{printable(name.text)}</dt>,
      <dd>{spans(value)}</dd>,
    ])}
  </dl>
);

const Conditions = ({ conditions }: { readonly conditions: readonly Condition[] }): VNode => (
  <Panel title="Conditions">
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
            <p class="dim">{printable(line)}</p>
          ))}
        </li>
      ))}
    </ul>
  </Panel>
);
