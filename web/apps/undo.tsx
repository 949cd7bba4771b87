// The dialog that undoes the last change of an app, with or without its data.

import type { VNode } from 'preact';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { planUndo, undoPendingText } from '../../src/views/apps/undo.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { useOnce } from '../live/once.ts';
import { appPath } from '../paths.ts';
import { navigate } from '../router.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { Close, Pending, Warnings } from '../ui/notices.tsx';
import { capitalized, withCode } from '../ui/text.tsx';
import { toast } from '../ui/toast.tsx';

export function openUndo(subject: AppSubject, revision?: number): void {
  const { name } = subject.app;
  const title =
    revision === undefined ? `Undo the last change of ${name}` : `Return ${name} to revision ${revision}`;
  openDialog(title, () => <Undo subject={subject} revision={revision} />);
}

function Undo({
  subject,
  revision,
}: {
  readonly subject: AppSubject;
  readonly revision: number | undefined;
}): VNode {
  const response = useOnce(() => planUndo(client, subject, revision));
  const plan = valueOf(response);
  if (plan === undefined || plan.ways.length === 0)
    return (
      <>
        <Pending response={response} text={undoPendingText} />
        {plan && <p>{plan.summary}</p>}
        <Close />
      </>
    );
  const submit = async (field: Field): Promise<void> => {
    const way = plan.ways.find(({ label, effect }) => effect === undefined || label === field('extent'));
    if (way === undefined) return;
    const result = await way.write.send(client);
    toast.set({ text: `${capitalized(way.write.what)}: ${result}`, tone: 'good' });
    closeDialog();
    navigate(appPath(subject.app.name), { replace: true });
  };
  return (
    <Form verb="Go back" submit={submit}>
      {plan.summary && <p>{plan.summary}</p>}
      <Warnings texts={plan.warnings} />
      {plan.ways.map(
        ({ label, effect }) =>
          effect !== undefined && (
            <label key={label} class="choice">
              <input type="radio" name="extent" value={label} required />
              <span>{label}</span>
              <span class="dim small">{withCode(effect)}</span>
            </label>
          ),
      )}
    </Form>
  );
}
