// The list of problems: one sentence and a button for each, with the effects of its cause folded away.

import type { VNode } from 'preact';
import { failoverOffer, fatesOf, fateText } from '../../src/views/explain/fates.ts';
import { problemsIn, sheetObject } from '../../src/views/explain/problems.ts';
import type { ShownProblem } from '../../src/views/explain/status-problem.ts';
import { unsavedObject } from '../../src/views/explain/unsaved-status.ts';
import type { Cause } from '../../src/views/model/causes.ts';
import { refText } from '../../src/views/model/refs.ts';
import { textOf } from '../../src/views/model/table.ts';
import { plural } from '../../src/views/model/wording.ts';
import { withLocalTimes } from '../../src/views/time.ts';
import type { Command } from '../actions/commands.ts';
import { store } from '../live/store.ts';
import { setupCommandsFor } from '../overview/setup/commands.tsx';
import { appPath, pathOf } from '../paths.ts';
import { useParam } from '../router.ts';
import { useSession } from '../session/session.ts';
import { Icon } from '../ui/icon.tsx';
import { lazy } from '../ui/lazy.tsx';
import { Panel } from '../ui/parts.tsx';
import { Badge, capitalized, Link, withCode } from '../ui/text.tsx';

const shownMax = 5;
const effectsMax = 30;

const Failovers = lazy(async () => (await import('./failovers.tsx')).Failovers);

/** Those of `orion status`. */
export const useProblems = (): readonly ShownProblem[] =>
  problemsIn({ world: store.world, wallMs: store.wallMs, isInsecure: !useSession().isLocked });

export function Problems({ problems }: { readonly problems: readonly ShownProblem[] }): VNode | null {
  const [extent, setExtent] = useParam('problems');
  if (problems.length === 0) return null;
  const isAll = extent === 'all';
  return (
    <Panel
      title={plural(problems.length, 'problem')}
      aside={
        problems.length > shownMax && (
          <button aria-pressed={isAll} onClick={() => setExtent(isAll ? '' : 'all')}>
            Show all
          </button>
        )
      }
    >
      <ul class="list problems">
        {problems.slice(0, isAll ? undefined : shownMax).map((problem) => (
          <li key={problem.cause?.key ?? problem.summary} data-row>
            <Icon name="alert" tone={problem.severity === 'critical' ? 'bad' : 'warn'} />
            <h3>{withCode(problem.summary)}.</h3>
            {problem.cause ? <Effects cause={problem.cause} /> : <Steps problem={problem} />}
          </li>
        ))}
      </ul>
    </Panel>
  );
}

/** The forms that do what the commands of a problem do. */
function formsFor({ object }: ShownProblem, isSecure: boolean): readonly Command[] {
  if (object === sheetObject) return setupCommandsFor('sheet');
  if (object !== unsavedObject || !isSecure) return [];
  return setupCommandsFor(store.world.objects.BackupTarget.size === 0 ? 'target' : 'volumes');
}

function Steps({ problem }: { readonly problem: ShownProblem }): VNode {
  const { object, detail, steps } = problem;
  const forms = formsFor(problem, useSession().isLocked);
  const [, app] = /^app\/(.+)/.exec(object) ?? [];
  return (
    <>
      <div class="fates small dim">
        {detail.split('\n').map((line) => (
          <p>{withCode(withLocalTimes(line))}</p>
        ))}
        {forms.length === 0 &&
          steps.map(({ command, note }) => (
            <p>
              {withCode(`\`${command}\``)} {note && withCode(note)}
            </p>
          ))}
      </div>
      <div class="row">
        {forms.map(({ label, run }) => (
          <button onClick={run}>{label}</button>
        ))}
        {app !== undefined && location.pathname !== appPath(app) && (
          <a class="button" href={appPath(app)}>
            Open {app}
          </a>
        )}
      </div>
    </>
  );
}

function Effects({ cause }: { readonly cause: Cause }): VNode {
  const { ref, why, effects } = cause;
  const all = [cause, ...effects];
  const volumes = failoverOffer(cause, store.world);
  const fates = fatesOf(cause, store.world);
  const isLost = ref.kind === 'Node' && store.world.nodes.get(ref.name)?.status.state !== 'ready';
  const isExplained = ref.kind !== 'Alert' && !isLost && why !== '';
  return (
    <>
      <div class="fates">
        {fates.map((fate) => (
          <p key={fate.kind}>{fateText(fate)}.</p>
        ))}
        {fates.length > 0 && <p class="dim">Check the power and the network of {ref.name}.</p>}
      </div>
      <div class="row">
        {volumes.length > 0 && <Failovers volumes={volumes} />}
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
    </>
  );
}
