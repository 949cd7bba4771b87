// What needs attention: one sentence and a button for each cause, with its effects folded away.

import type { VNode } from 'preact';
import { failoverOffer, fatesOf, fateText } from '../../src/views/explain/fates.ts';
import { headlineOf } from '../../src/views/explain/headline.ts';
import type { Cause } from '../../src/views/model/causes.ts';
import { refOf, refText } from '../../src/views/model/refs.ts';
import { textOf } from '../../src/views/model/table.ts';
import { plural } from '../../src/views/model/wording.ts';
import { withLocalTimes } from '../../src/views/time.ts';
import { type Command, commandsFor } from '../actions/commands.ts';
import { store } from '../live/store.ts';
import { pathOf } from '../paths.ts';
import { useParam } from '../router.ts';
import { Icon } from '../ui/icon.tsx';
import { Panel } from '../ui/parts.tsx';
import { Badge, capitalized, Link, withCode } from '../ui/text.tsx';

const shownMax = 5;
const effectsMax = 30;
const failoversMax = 3;

export function Problems({ causes }: { readonly causes: readonly Cause[] }): VNode | null {
  const [extent, setExtent] = useParam('problems');
  if (causes.length === 0) return null;
  const isAll = extent === 'all';
  return (
    <Panel
      title={plural(causes.length, 'problem')}
      aside={
        causes.length > shownMax && (
          <button aria-pressed={isAll} onClick={() => setExtent(isAll ? '' : 'all')}>
            Show all
          </button>
        )
      }
    >
      <ul class="list problems">
        {causes.slice(0, isAll ? undefined : shownMax).map((cause) => (
          <Problem key={cause.key} cause={cause} />
        ))}
      </ul>
    </Panel>
  );
}

function Problem({ cause }: { readonly cause: Cause }): VNode {
  const { ref, tone, why, effects } = cause;
  const all = [cause, ...effects];
  const failovers = failoversOf(cause);
  const fates = fatesOf(cause, store.world);
  const isLost = ref.kind === 'Node' && store.world.nodes.get(ref.name)?.status.state !== 'ready';
  const isExplained = ref.kind !== 'Alert' && !isLost && why !== '';
  return (
    <li data-row>
      <Icon name="alert" tone={tone} />
      <h3>{withCode(headlineOf(cause, store.world))}.</h3>
      <div class="fates">
        {fates.map((fate) => (
          <p key={fate.kind}>{fateText(fate)}.</p>
        ))}
        {fates.length > 0 && <p class="dim">Check the power and the network of {ref.name}.</p>}
      </div>
      <div class="row">
        {failovers.map(({ label, run }) => (
          <button key={label} class="primary" onClick={run}>
            {label}
          </button>
        ))}
        {location.pathname !== pathOf(ref) && (
          <a class="button" href={pathOf(ref)}>
            {ref.kind === 'Service' || ref.kind === 'Job'
              ? 'See why'
              : `Open ${ref.kind === 'Node' ? ref.name : 'it'}`}
          </a>
        )}
      </div>
      <details class="small">
        <summary class="dim">{isExplained ? withCode(capitalized(why)) : 'Details'}</summary>
        {all.slice(0, effectsMax).map((one) => (
          <p key={one.key}>
            <Link to={one.ref} text={refText(one.ref)} /> <Badge text={textOf(one.state)} tone={one.tone} />{' '}
            <span class="dim">{withCode(withLocalTimes(one.why))}</span>
          </p>
        ))}
        {all.length > effectsMax && <p class="dim">and {all.length - effectsMax} more</p>}
      </details>
    </li>
  );
}

/** One command for each group of volumes that could continue on another node. */
function failoversOf(cause: Cause): readonly Command[] {
  const covered = new Set<string>();
  const commands: Command[] = [];
  for (const volume of failoverOffer(cause, store.world)) {
    const ref = refOf(volume);
    const command = !covered.has(ref.name) && commandsFor(ref).find(({ key }) => key === 'F');
    if (!command) continue;
    for (const name of volume.status.groupedWith ?? []) covered.add(name);
    const label = `Fail over ${volume.metadata.owner ?? ref.name}`;
    commands.push({
      ...command,
      label: commands.some((one) => one.label === label) ? `Fail over ${ref.name}` : label,
    });
  }
  return commands.slice(0, failoversMax);
}
