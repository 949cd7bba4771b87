// The dialog that protects a running app. The user chooses which of its directories become volumes.

import type { VNode } from 'preact';
import { planProtectionOf, protection, protectionEffects } from '../../src/importing/protect-running.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { send } from '../../src/views/model/questions.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { formatBytes, printable } from '../../src/views/text.ts';
import { settle } from '../actions/settle.tsx';
import { useOnce } from '../live/once.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog } from '../ui/modal.tsx';
import { Close, Pending } from '../ui/notices.tsx';
import { capitalized, withCode } from '../ui/text.tsx';

export function Protect({ subject }: { readonly subject: AppSubject }): VNode {
  const { app } = subject;
  const response = useOnce((signal) => planProtectionOf(client, subject, signal));
  const plan = valueOf(response);
  if (plan === undefined)
    return (
      <>
        <Pending response={response} text="Measuring its data…" />
        <Close />
      </>
    );
  const submit = (field: Field): void => {
    const rows = plan.rows.filter(({ title }) => field(title) === 'on');
    closeDialog();
    settle(send([protection(app.name, { ...plan, rows })]));
  };
  return (
    <Form verb={`Protect ${app.name}`} submit={submit}>
      {plan.rows.map(({ title, bytes, result, conversion }) => (
        <label key={title} class="choice">
          <input
            type="checkbox"
            name={title}
            defaultChecked={conversion !== undefined}
            disabled={conversion === undefined}
          />
          <span>
            {printable(title)} {bytes !== undefined && <span class="dim">{formatBytes(bytes)}</span>}
          </span>
          <span class="dim small">{printable(capitalized(result))}</span>
        </label>
      ))}
      {protectionEffects(plan).map((text) => (
        <p key={text}>{withCode(text)}</p>
      ))}
    </Form>
  );
}
