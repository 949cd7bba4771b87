// "Finish the setup". The panel goes away once all steps are done.

import type { ComponentChildren, VNode } from 'preact';
import { unreachable } from '../../src/lib/assert.ts';
import { deleteKey } from '../../src/views/model/questions.ts';
import { type NextStep, setupStepsOf } from '../../src/views/setup-steps.ts';
import { type Command, commandsFor } from '../actions/commands.ts';
import { store } from '../live/store.ts';
import { may, useSession } from '../session/session.ts';
import { useSignal } from '../signal.ts';
import { CopyButton } from '../ui/copy.tsx';
import { Panel } from '../ui/parts.tsx';
import { preference } from '../ui/preference.ts';
import { Badge, capitalized, withCode } from '../ui/text.tsx';
import { setupCommandsFor } from './setup/commands.tsx';

/** Not every cluster can take each step: rented servers have no shared address. */
const checklist = preference('checklist', 'open');

export function Checklist(): VNode | null {
  const { world } = store;
  const steps = setupStepsOf(world, useSession().isLocked);
  const isFolded = useSignal(checklist) === 'folded';
  const open = steps.filter(({ next }) => next.kind !== 'done');
  if (world.cluster === undefined || open.every(({ isOptional }) => isOptional) || !may('admin')) return null;
  const progress = (
    <span class="row small dim">
      {steps.length - open.length} of {steps.length} done
      <button aria-expanded={!isFolded} onClick={() => checklist.set(isFolded ? 'open' : 'folded')}>
        {isFolded ? 'Show steps' : 'Hide steps'}
      </button>
    </span>
  );
  return (
    <Panel title="Finish the setup" aside={progress}>
      {!isFolded && (
        <ol class="checklist">
          {steps.map(({ title, text, next }) => (
            <li key={title}>
              <h3>{title}</h3>
              <p class="dim small">{withCode(capitalized(text))}</p>
              <div class="row">{controlsOf(next)}</div>
            </li>
          ))}
        </ol>
      )}
    </Panel>
  );
}

function controlsOf(next: NextStep): ComponentChildren {
  switch (next.kind) {
    case 'done':
      return <Badge text="Done" tone="good" />;
    case 'wait':
      return null;
    case 'command':
      return [<code>{next.line}</code>, <CopyButton text={next.line} />];
    case 'form':
      return setupCommandsFor(next.form).map(buttonOf);
    case 'repair':
      return commandsFor(next.ref)
        .filter(({ key }) => key !== deleteKey)
        .map(buttonOf);
    default:
      return unreachable(next);
  }
}

const buttonOf = ({ label, run }: Command): VNode => <button onClick={run}>{label}</button>;
