// Carries out the outcome of an action: a navigation, a confirmation, a write or a message.

import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Effect } from '../../src/views/model/messages.ts';
import type { Option, Outcome, Question } from '../../src/views/model/outcome.ts';
import { valueOf } from '../../src/views/model/response.ts';
import type { ViewId } from '../../src/views/model/view-ids.ts';
import { useOnce } from '../live/once.ts';
import { store } from '../live/store.ts';
import { logsPath, pathOf } from '../paths.ts';
import { navigate } from '../router.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { Close, Pending } from '../ui/notices.tsx';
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
      openDialog(outcome.question.title, () => contentOf(outcome.question));
      break;
    case 'prompt':
      openDialog(outcome.title, () => <Prompt {...outcome} />);
      break;
    case 'do':
      outcome.effects.forEach(perform);
      break;
    case 'say':
      toast.set(outcome);
      break;
    default: // tables sort and filter themselves
  }
}

function contentOf(question: Question): VNode {
  const { next, options, writes } = question;
  if (next !== undefined) return <Preparation question={question} next={next} />;
  return options === undefined && writes.length > 0 ? (
    <Confirmation question={question} />
  ) : (
    <Choice question={question} />
  );
}

/** Waits for the leader's plan, and then gives way to the dialog that shows it. */
function Preparation({
  question,
  next,
}: {
  readonly question: Question;
  readonly next: NonNullable<Question['next']>;
}): VNode {
  const response = useOnce((signal) => next(client, signal), question);
  useEffect(() => settle(valueOf(response)), [response]);
  return (
    <>
      <Pending response={response} text={question.lines[0]?.text ?? ''} />
      <Close />
    </>
  );
}

const Effects = ({ lines }: Pick<Question, 'lines'>): VNode => (
  <div id="effects" hidden={lines.length === 0}>
    {lines.map((line) => (
      <p>{prose([line])}</p>
    ))}
  </div>
);

function pick({ outcome }: Option): void {
  closeDialog();
  settle(outcome());
}

function Choice({ question: { lines, options = [] } }: { readonly question: Question }): VNode {
  return (
    <>
      <Effects lines={lines} />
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
  const confirm = (): void => {
    closeDialog();
    for (const write of question.writes) perform({ kind: 'write', write });
  };
  const onKeyDown = ({ key }: KeyboardEvent): void => {
    if (key === 'y') confirm();
    if (key === 'n') closeDialog();
  };
  return (
    <>
      <Effects lines={question.lines} />
      <footer class="row" onKeyDown={onKeyDown}>
        <button aria-describedby="effects" onClick={closeDialog}>
          Back
        </button>
        <button class={question.isHarmless ? 'primary' : 'danger'} onClick={confirm}>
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
