// A form in a dialog. While it is being sent, it shows that and cannot be left. After a failure it shows the problems and keeps the input.

import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { isOrionError } from '../../src/lib/errors.ts';
import { failureText } from '../../src/views/live/failure-text.ts';
import { fieldIssueText } from '../../src/views/page-text.ts';
import { FieldProblems } from './field-problems.tsx';
import { closeDialog, holdDialog } from './modal.tsx';

/** The submitted value of the field with this name. */
export type Field = (name: string) => string;

interface FormProps {
  readonly verb: string;
  /** Closes the dialog, opens the next one, or throws. */
  readonly submit: (field: Field) => Promise<void> | void;
  /** Shown while `submit` runs. */
  readonly progress?: string;
  /** Something is stored already, so leaving cancels nothing. */
  readonly isSaved?: boolean;
  readonly children: ComponentChildren;
}

/** The message of an invalid request only refers to its issues. */
export function problemsOf(error: unknown): readonly string[] {
  const issues = isOrionError(error) ? error.issues : [];
  if (issues.length === 0) return [failureText(error, 'page')];
  return issues.map(fieldIssueText);
}

export function Form({ verb, submit, progress = 'Working…', isSaved, children }: FormProps): VNode {
  const [state, setState] = useState<{ readonly isBusy?: true; readonly problems?: readonly string[] }>({});
  const { isBusy = false, problems = [] } = state;
  const form = useRef<HTMLFormElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const focusedBefore = useRef<Element | null>(null);
  useLayoutEffect(() => (isBusy ? holdDialog() : undefined), [isBusy]);
  // After a failure, the user goes on typing where they were, unless a problem has taken the focus to its field.
  useLayoutEffect(() => {
    if (state.problems !== undefined && document.activeElement === button.current)
      (focusedBefore.current as HTMLElement | null)?.focus();
  }, [state]);
  // The dialog may have opened before the code of its form was loaded.
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>(':read-write')?.focus(), []);
  const send = async (data: FormData): Promise<void> => {
    if (isBusy) return;
    focusedBefore.current = document.activeElement;
    button.current?.focus(); // A disabled field would lose the focus to the page.
    setState({ isBusy: true });
    try {
      await submit((name) => data.get(name) as string);
      setState({});
    } catch (error) {
      setState({ problems: problemsOf(error) });
    }
  };
  return (
    <form
      ref={form}
      class="stack"
      autocomplete="off"
      spellcheck={false}
      onSubmit={(event) => {
        event.preventDefault();
        void send(new FormData(event.currentTarget));
      }}
    >
      <fieldset class="stack form-fields" disabled={isBusy}>
        {children}
      </fieldset>
      <FieldProblems form={form} problems={problems} />
      <footer class="row">
        <span class="dim" aria-live="polite">
          {isBusy && progress}
        </span>
        <button type="button" disabled={isBusy} onClick={closeDialog}>
          {isSaved ? 'Close' : 'Cancel'}
        </button>
        <button ref={button} class="primary" aria-disabled={isBusy}>
          {verb}
        </button>
      </footer>
    </form>
  );
}
