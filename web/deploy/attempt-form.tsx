// The form of an attempt on one side, and its plan on the other.

import type { ComponentChildren, RefObject, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Plan } from '../editor/plan.tsx';
import { useSignal } from '../signal.ts';
import { FieldProblems } from '../ui/field-problems.tsx';
import { withCode } from '../ui/text.tsx';
import { AppFields } from './app-fields.tsx';
import type { Attempt, Planned, Step } from './attempt.ts';

const headings: Readonly<Record<Step['kind'], string>> = {
  edited: 'Plan',
  planning: 'Planning…',
  failed: 'Problems',
  planned: 'Planned changes',
  replanned: 'The plan has changed',
  applying: 'Deploying…',
  applied: 'Applied',
};

interface Props {
  readonly attempt: Attempt;
  readonly startOver: () => void;
  /** Shown until there is a plan. */
  readonly children: ComponentChildren;
}

export function AttemptForm({ attempt, startOver, children }: Props): VNode {
  const { form, step, deployed } = useSignal(attempt);
  const fields = useRef<HTMLFormElement>(null);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (step.kind !== 'planning') attempt.plan();
  };
  return (
    <div class="deploy">
      <form
        ref={fields}
        class="card"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        onSubmit={onSubmit}
      >
        <fieldset class="stack" disabled={step.kind === 'applying'}>
          <AppFields
            form={form}
            isDeployed={deployed !== undefined}
            edit={(change) => attempt.edit(change)}
          />
          <div class="row">
            <button class={'response' in step ? '' : 'primary'}>Plan</button>
            <button type="button" class="quiet" onClick={startOver}>
              Start over
            </button>
          </div>
        </fieldset>
      </form>
      <Review attempt={attempt} fields={fields}>
        {children}
      </Review>
    </div>
  );
}

function Review({
  attempt,
  fields,
  children,
}: Omit<Props, 'startOver'> & { readonly fields: RefObject<HTMLFormElement | null> }): VNode {
  const { step } = useSignal(attempt);
  const card = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    if (step.kind !== 'edited' && !fields.current?.querySelector('[aria-invalid]'))
      card.current?.scrollIntoView({ block: 'nearest' });
  }, [step.kind]);
  return (
    <section ref={card} class="card stack" aria-label="Review">
      <h2 aria-live="polite">{headings[step.kind]}</h2>
      {step.kind === 'edited' && <p class="dim">{children}</p>}
      {step.kind === 'failed' && (
        <FieldProblems form={fields} problems={step.problems.flatMap((problem) => problem.split('\n'))} />
      )}
      {step.kind === 'failed' && <p class="dim at-fields">The form shows what to correct.</p>}
      {step.kind === 'replanned' && (
        <p class="notice warn">The cluster changed meanwhile, so nothing was deployed.</p>
      )}
      {'response' in step && (
        <>
          {step.proposal.notes.map((note) => (
            <p class="notice">{withCode(note)}</p>
          ))}
          <Plan response={step.response} isBrief />
          <Confirmation planned={step} deploy={() => attempt.deploy(step)} />
        </>
      )}
    </section>
  );
}

function Confirmation({
  planned,
  deploy,
}: {
  readonly planned: Planned;
  readonly deploy: () => void;
}): VNode {
  const [accepted, setAccepted] = useState<Planned>();
  const { losses, proposal } = planned;
  const isAccepted = accepted === planned;
  return (
    <>
      {losses.length > 0 && (
        <div class="notice warn stack">
          {losses.map((loss) => (
            <p>{withCode(loss)}</p>
          ))}
          <label>
            <input
              type="checkbox"
              checked={isAccepted}
              onChange={() => setAccepted(isAccepted ? undefined : planned)}
            />{' '}
            Deploy anyway
          </label>
        </div>
      )}
      <div class="row">
        <button class="primary" disabled={losses.length > 0 && !isAccepted} onClick={deploy}>
          Deploy {proposal.name}
        </button>
      </div>
    </>
  );
}
