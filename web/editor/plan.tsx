// The response to an apply or its dry run: the objects that change, field by field, and where their replicas go.

import './plan.css';
import type { VNode } from 'preact';
import { collectionOf } from '../../src/model/kinds.ts';
import type { ApplyResponse } from '../../src/protocol/api/api.ts';
import type { ObjectDiff, PlannedReplica } from '../../src/protocol/api/dry-run.ts';
import { printable } from '../../src/views/text.ts';
import { volumeNamesIn } from '../../src/views/volumes/volume-names.ts';
import { store } from '../live/store.ts';
import { withCode } from '../ui/text.tsx';

const tones = { created: 'good', updated: 'warn', deleted: 'bad', unchanged: 'dim' } as const;

/** `isBrief` folds the fields of new objects, most of which are defaults. */
export function Plan({
  response,
  isBrief = false,
}: {
  readonly response: ApplyResponse;
  readonly isBrief?: boolean;
}): VNode {
  const { status, changes, diff = [], placement = [], warnings = [] } = response;
  return (
    <>
      {warnings.map((warning) => (
        <p key={warning} class="notice warn">
          {withCode(warning)}
        </p>
      ))}
      {changes.map(({ kind, name, action }) => {
        const title = volumeNamesIn(store.world).inText(`${kind.toLowerCase()}/${name}`);
        const isLinked = status === 'accepted' && action !== 'deleted';
        const fields =
          action === 'deleted' ? [] : diff.filter((one) => one.kind === kind && one.name === name);
        const lines = fields.map((field) => <Field key={field.path} {...field} />);
        const replicas = placement.filter(({ service }) => kind === 'Service' && service === name);
        return (
          <div key={title} class="plan-object">
            <div class="row spread">
              <h3>{isLinked ? <a href={`/${collectionOf(kind)}/${name}`}>{title}</a> : title}</h3>
              <span class={`badge ${tones[action]}`}>
                {status === 'dryRun' && action !== 'unchanged' ? `will be ${action}` : action}
              </span>
            </div>
            {isBrief && action === 'created' && lines.length > 0 ? (
              <details>
                <summary class="dim small">All fields</summary>
                {lines}
              </details>
            ) : (
              lines
            )}
            {replicas.length > 0 && <p class="dim small">Replicas: {placesOf(replicas)}</p>}
          </div>
        );
      })}
    </>
  );
}

function Field({ path, before, after }: ObjectDiff): VNode {
  const text = (value: unknown): string => printable(`${path}: ${JSON.stringify(value)}`);
  return (
    <>
      {before !== undefined && <del class="mono bad">- {text(before)}</del>}
      {after !== undefined && <ins class="mono good">+ {text(after)}</ins>}
    </>
  );
}

/** `2 on pi-1, 1 on pi-2`. */
function placesOf(replicas: readonly PlannedReplica[]): string {
  const counts = new Map<string, number>();
  for (const { node, reason = 'no node fits' } of replicas) {
    const place = node === null ? `unplaced (${reason})` : `on ${node}`;
    counts.set(place, (counts.get(place) ?? 0) + 1);
  }
  return [...counts].map(([place, count]) => `${count} ${place}`).join(', ');
}
