// The kept revisions of a service, each with its differences from the one before.

import type { VNode } from 'preact';
import { anonymousActor } from '../../src/model/actors.ts';
import { isRaw } from '../../src/model/documents/raw.ts';
import type { RevisionView } from '../../src/protocol/api/api.ts';
import { shortCommit } from '../../src/views/commit-text.ts';
import { undo } from '../../src/views/kinds/service-undo.ts';
import { span } from '../../src/views/model/cells.ts';
import { emptyText, valueOf } from '../../src/views/model/response.ts';
import { resultTones } from '../../src/views/pages/revisions.ts';
import { printable } from '../../src/views/text.ts';
import { mayDo } from '../actions/abilities.ts';
import { settle } from '../actions/settle.tsx';
import { useResponse } from '../live/responses.ts';
import { store } from '../live/store.ts';
import { client, may } from '../session/session.ts';
import { Empty } from '../ui/parts.tsx';
import { Badge, Code, Time } from '../ui/text.tsx';
import type { About } from './lists.tsx';

export function History({ subject: { name } }: About): VNode {
  const service = store.world.services.get(name);
  const response = useResponse(() => client.revisions(name), service?.metadata.resourceVersion);
  const items = valueOf(response)?.items ?? [];
  if (items.length === 0) return <Empty text={emptyText(response, 'No revision is kept.')} />;
  return (
    <>
      {items.map((one, index) => (
        <section key={one.revision} class="card stack" aria-label={`Revision ${one.revision}`}>
          <header class="row spread">
            <div class="row">
              <h2>Revision {one.revision}</h2>
              <Badge text={one.result} tone={resultTones[one.result]} />
              <span class="dim">
                <Time at={one.time} />
                {one.actor !== anonymousActor && ` by ${printable(one.actor)}`}
                {one.repeats !== undefined && `, back to revision ${one.repeats}`}
              </span>
            </div>
            {one.revision === service?.status.revision ? (
              <Badge text="current" tone="accent" />
            ) : (
              mayDo({ kind: 'Service', name }, 'change') && (
                <button onClick={() => settle(undo(store.world, name, one.revision))}>
                  Undo to revision {one.revision}
                </button>
              )
            )}
          </header>
          {one.commit !== undefined && (
            <p class="commit">
              <code title={one.commit.id}>{shortCommit(one.commit.id)}</code> {printable(one.commit.message)}{' '}
              <span class="dim">({printable(one.commit.author)})</span>
            </p>
          )}
          {one.message !== undefined && (
            <Code lines={one.message.split('\n').map((line) => [span(line, 'bad')])} />
          )}
          <Changes older={items[index + 1]} newer={one} />
        </section>
      ))}
    </>
  );
}

function Changes({
  older,
  newer,
}: {
  readonly older: RevisionView | undefined;
  readonly newer: RevisionView;
}): VNode {
  if (older === undefined) return <p class="dim">The oldest kept revision.</p>;
  const differences = specDiff(older.spec, newer.spec);
  if (differences.length === 0)
    return (
      <p class="dim">
        {may('developer')
          ? 'The same spec: a restart, or a changed setting or secret.'
          : 'A restart, or a change of a value that your role does not see.'}
      </p>
    );
  return (
    <pre class="listing">
      {differences.map(({ path, before, after }) => [
        before !== undefined && <del class="bad">{printable(`- ${path}: ${before}`)}</del>,
        after !== undefined && <ins class="good">{printable(`+ ${path}: ${after}`)}</ins>,
      ])}
    </pre>
  );
}

interface Difference {
  readonly path: string;
  /** As JSON; undefined where the value is absent. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

function leaves(value: unknown, path: string): readonly (readonly [string, string])[] {
  if (!isRaw(value)) return [[path, JSON.stringify(value)]];
  return Object.entries(value).flatMap(([key, one]) => leaves(one, path === '' ? key : `${path}.${key}`));
}

/** Lists the values in which two specs differ. A list counts as one value, as in the plan of an apply. */
function specDiff(older: object, newer: object): readonly Difference[] {
  const [before, after] = [new Map(leaves(older, '')), new Map(leaves(newer, ''))];
  return [...new Set([...before.keys(), ...after.keys()])]
    .sort()
    .map((path) => ({ path, before: before.get(path), after: after.get(path) }))
    .filter((one) => one.before !== one.after);
}
