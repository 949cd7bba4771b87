// A form in a dialog. After a failure it shows the error and keeps the input.

import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { printable } from '../../src/cli/text.ts';
import { failureText } from '../../tui/failure-text.ts';
import { closeDialog } from './modal.tsx';

interface FormProps {
  readonly verb: string;
  /** Closes the dialog, opens the next one, or throws. */
  readonly submit: (field: (name: string) => string) => Promise<void> | void;
  readonly children: ComponentChildren;
}

export function Form({ verb, submit, children }: FormProps): VNode {
  const [state, setState] = useState<{ readonly isBusy?: true; readonly error?: string }>({});
  const send = async (data: FormData): Promise<void> => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    try {
      await submit((name) => data.get(name) as string);
    } catch (error) {
      setState({ error: failureText(error) });
    }
  };
  return (
    <form
      class="stack"
      autocomplete="off"
      spellcheck={false}
      onSubmit={(event) => {
        event.preventDefault();
        void send(new FormData(event.currentTarget));
      }}
    >
      {children}
      {state.error !== undefined && (
        <p class="notice bad" role="alert">
          {printable(state.error)}
        </p>
      )}
      <footer class="row">
        <button type="button" onClick={closeDialog}>
          Cancel
        </button>
        <button class="primary" aria-disabled={state.isBusy}>
          {verb}
        </button>
      </footer>
    </form>
  );
}
