// Carries out the outcome of an action: a navigation, a confirmation, a write or a message.

import type { VNode } from 'preact';
import { writesOf } from '../../src/views/model/dialog.ts';
import type { Effect } from '../../src/views/model/messages.ts';
import type { Option, Outcome, Question } from '../../src/views/model/outcome.ts';
import type { ViewId } from '../../src/views/model/view-ids.ts';
import { store } from '../live/store.ts';
import { logsPath, pathOf } from '../paths.ts';
import { navigate } from '../router.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { Close } from '../ui/notices.tsx';
import { prose } from '../ui/text.tsx';
import { toast } from '../ui/toast.tsx';
import { editProgram } from './forms.tsx';

/** The other views of an object are part of its first tab. */
const tabs: Readonly<Partial<Record<ViewId, string>>> = {
  yaml: 'yaml',
  why: 'why',
  revisions: 'history',
  top: 'top',
  plan: 'plan',
};

export function settle(outcome: Outcome | undefined): void {
  switch (outcome?.kind) {
    case 'go':
      if (outcome.subject !== undefined) navigate(pathOf(outcome.subject, tabs[outcome.view]));
      break;
    case 'logs':
      navigate(logsPath(outcome.service, outcome.replica));
      break;
    case 'ask':
      outcome.effects?.forEach(perform);
      openDialog(outcome.question.title, () =>
        outcome.question.options === undefined ? (
          <Confirmation question={outcome.question} />
        ) : (
          <Choice options={outcome.question.options} />
        ),
      );
      break;
    case 'prompt':
      openDialog(outcome.title, () => <Prompt {...outcome} />);
      break;
    case 'do':
      outcome.effects.forEach(perform);
      break;
    case 'halt':
      store.world.rebalance.stop();
      break;
    case 'say':
      toast.set(outcome);
      break;
    default: // tables sort and filter themselves
  }
}

function pick({ outcome }: Option): void {
  closeDialog();
  settle(outcome());
}

function Choice({ options }: { readonly options: readonly Option[] }): VNode {
  return (
    <>
      <p class="row">
        {options.map((option) => (
          <button key={option.label} onClick={() => pick(option)}>
            {option.label}
          </button>
        ))}
      </p>
      <Close />
    </>
  );
}

function perform(effect: Effect): void {
  const { feed, world } = store;
  switch (effect.kind) {
    case 'write':
      toast.set({ text: `${effect.write.what}…`, tone: 'dim', isPending: true });
      feed?.write(effect.write);
      break;
    case 'loss':
      world.plans.losses.delete(effect.node);
      feed?.loadLoss(effect.node);
      break;
    case 'moves':
      world.plans.moves = undefined;
      feed?.loadMoves();
      break;
    case 'edit':
      editProgram(world.services.get(effect.service));
      break;
    case 'shell':
      navigate(`/services/${effect.service}/exec?replica=${effect.replica}`);
      break;
    default: // no action has the other effects
  }
}

/** The focus starts on Back, so that a stray Enter destroys nothing. */
function Confirmation({ question }: { readonly question: Question }): VNode {
  const { plans, rebalance } = store.world;
  const writes = writesOf(question, plans);
  const confirm = (): void => {
    closeDialog();
    if (writes.some(({ move }) => move !== undefined)) rebalance.start();
    for (const write of writes) perform({ kind: 'write', write });
  };
  const onKeyDown = ({ key }: KeyboardEvent): void => {
    if (key === 'y' && writes.length > 0) confirm();
    if (key === 'n') closeDialog();
  };
  return (
    <>
      <div id="effects" aria-live="polite">
        {[...question.lines, ...(question.planned?.(plans).lines ?? [])].map((line) => (
          <p>{prose([line])}</p>
        ))}
      </div>
      <footer class="row" onKeyDown={onKeyDown}>
        <button aria-describedby="effects" onClick={closeDialog}>
          Back
        </button>
        <button
          class={question.isHarmless ? 'primary' : 'danger'}
          disabled={writes.length === 0}
          onClick={confirm}
        >
          {question.title}
        </button>
      </footer>
    </>
  );
}

function Prompt({ title, text, onText }: Extract<Outcome, { kind: 'prompt' }>): VNode {
  const submit = (field: Field): void => {
    const next = onText(field('text'));
    if (next.kind === 'say' && next.tone === 'warn') throw new Error(next.text);
    closeDialog();
    settle(next);
  };
  return (
    <Form verb="Save" submit={submit}>
      <input name="text" aria-label={title} defaultValue={text} />
    </Form>
  );
}
