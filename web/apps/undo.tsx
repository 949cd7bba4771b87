// The dialog that undoes the last change of an app, with or without its data. Either can hurt, so neither is preselected.

import type { VNode } from 'preact';
import { type AppMembers, volumesOfApp } from '../../src/model/apps.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { timeText } from '../../src/views/time.ts';
import { useOnce } from '../live/once.ts';
import { appPath } from '../paths.ts';
import { navigate } from '../router.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { Close, Pending, Warnings } from '../ui/notices.tsx';
import { Ago } from '../ui/text.tsx';
import { toast } from '../ui/toast.tsx';

export const openUndo = (app: AppMembers): void =>
  openDialog(`Undo the last change of ${app.name}`, () => <Undo app={app} />);

function Undo({ app }: { readonly app: AppMembers }): VNode {
  const { name } = app;
  const response = useOnce(() => client.appUpdates(name).planUndo());
  const plan = valueOf(response);
  const hasData = volumesOfApp(app).length > 0;
  if (response === undefined || (plan === undefined && !hasData))
    return (
      <>
        <Pending response={response} text="Looking for the earlier version…" />
        <Close />
      </>
    );
  const submit = async (field: Field): Promise<void> => {
    if (plan !== undefined && field('extent') === 'data')
      await client.appUpdates(name).undo({ revision: plan.revision });
    else {
      const { warnings = [] } = await client.undoApp(name, { revision: plan?.revision });
      toast.set({
        text: [`Returning ${name} to its earlier version`, ...warnings].join('; '),
        tone: warnings.length > 0 ? 'warn' : 'good',
      });
    }
    closeDialog();
    navigate(appPath(name), { replace: true });
  };
  return (
    <Form verb="Go back" submit={submit}>
      {plan && <p>This returns {plan.services.join(', ')} to the earlier version.</p>}
      <Warnings texts={'error' in response ? [response.error] : plan?.warnings} />
      {plan?.time !== undefined && (
        <label class="choice">
          <input type="radio" name="extent" value="data" required />
          <span>The version and its data</span>
          <span class="dim small">
            The app stops, and continues with its data of {timeText(plan.time)} (<Ago at={plan.time} />
            ). What it has written since then stays only in the timeline.
          </span>
        </label>
      )}
      {hasData && (
        <label class="choice">
          <input type="radio" name="extent" value="version" required />
          <span>Only the version</span>
          <span class="dim small">
            The data stays as it is. The earlier version may not read what a newer one has migrated.
          </span>
        </label>
      )}
    </Form>
  );
}
