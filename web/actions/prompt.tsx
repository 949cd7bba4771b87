// The dialog of an action that asks for one line of text.

import type { VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { Outcome } from '../../src/views/model/outcome.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog } from '../ui/modal.tsx';

type PromptProps = Extract<Outcome, { kind: 'prompt' }> & { readonly settle: (next: Outcome) => void };

export function Prompt({ title, text, onText, settle }: PromptProps): VNode {
  // The dialog may have opened before this code was loaded.
  useLayoutEffect(() => {
    const input = document.querySelector<HTMLInputElement>('dialog input');
    input?.focus();
    input?.select();
  }, []);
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
