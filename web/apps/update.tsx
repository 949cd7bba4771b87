// The dialog that asks the registries for newer images, and begins an update to exactly those that it shows.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { OrionClient } from '../../src/client/client.ts';
import type { AppMembers } from '../../src/model/apps.ts';
import type { Service } from '../../src/model/objects.ts';
import { type ListedUpdate, partsOfImage } from '../../src/model/services/updates.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { printable } from '../../src/views/text.ts';
import { useOnce } from '../live/once.ts';
import { appPath } from '../paths.ts';
import { navigate } from '../router.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { Close, Pending, Warnings } from '../ui/notices.tsx';
import { withCode } from '../ui/text.tsx';

type Question = Parameters<OrionClient['checkUpdates']>[0];

export const hasRegistryImage = ({ spec }: Service): boolean =>
  spec.image !== undefined && spec.dockerfile === undefined;

/** `1.0 → 1.1`, or `a new image of latest`. */
export function changeText({ current, available }: ListedUpdate): string {
  const [from, to] = [partsOfImage(current).tag, partsOfImage(available).tag];
  return printable(from === to ? `a new image of ${to}` : `${from} → ${to}`);
}

export const openUpdate = (app: AppMembers): void =>
  openDialog(`Update ${app.name}`, () => <Update app={app} />);

function Update({ app }: { readonly app: AppMembers }): VNode {
  const [question, setQuestion] = useState<Question>({ app: app.name });
  if (question !== undefined)
    return <Findings name={app.name} question={question} onOther={() => setQuestion(undefined)} />;
  const submit = (field: Field): void => {
    const subject = field('service') === '' ? { app: app.name } : { service: field('service') };
    setQuestion({ ...subject, to: field('tag').trim() });
  };
  return (
    <Form verb="Look it up" submit={submit}>
      <label class="field">
        Service
        <select name="service">
          <option value="">All that share the version of the app</option>
          {app.services.filter(hasRegistryImage).map(({ metadata: { name } }) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <label class="field">
        Tag
        <input name="tag" placeholder="v2.1.0" required />
      </label>
    </Form>
  );
}

function Findings({
  name,
  question,
  onOther,
}: {
  readonly name: string;
  readonly question: Question;
  readonly onOther: () => void;
}): VNode {
  const response = useOnce(() => client.checkUpdates(question));
  const { items = [], higher = [], notes, problems = [], warnings } = valueOf(response) ?? {};
  const other = (
    <p>
      <button type="button" onClick={onOther}>
        Choose another tag
      </button>
    </p>
  );
  const reported = higher.map((one) => (
    <p key={one.service}>
      <strong>
        {one.service}: {changeText(one)}
      </strong>{' '}
      is only reported: {withCode(printable(one.note ?? ''))}
    </p>
  ));
  // Updating only the images that could be checked might pair versions that do not fit.
  if (items.length === 0 || problems.length > 0)
    return (
      <>
        <Pending response={response} text="Asking the registries…" />
        <Warnings texts={problems.map((problem) => `Could not check ${problem}`)} />
        {valueOf(response)?.problems.length === 0 && higher.length === 0 && <p>No updates found.</p>}
        {reported}
        <Warnings texts={notes} />
        {other}
        <Close />
      </>
    );
  const submit = async (field: Field): Promise<void> => {
    const images = items.map(({ service, available }) => ({ service, image: available }));
    await client.appUpdates(name).start({ images, trial: field('trial') === 'on' });
    closeDialog();
    navigate(appPath(name), { replace: true });
  };
  return (
    <Form verb={`Update ${name}`} submit={submit}>
      <div class="row spread">
        <dl class="facts">
          {items.map((one) => [<dt>{one.service}</dt>, <dd class="strong">{changeText(one)}</dd>])}
        </dl>
        {other}
      </div>
      <Warnings
        texts={items.flatMap(({ service, note }) =>
          note === undefined ? [] : `The image for ${service}: ${note}`,
        )}
      />
      <Warnings texts={warnings} />
      {reported}
      <label class="choice">
        <input type="checkbox" name="trial" defaultChecked />
        <span>Try it on a copy of the data first</span>
        <span class="dim small">The app keeps running meanwhile. If the trial fails, nothing changes.</span>
      </label>
      <p class="dim">
        The app stops briefly for the update. Its data is kept first, so that you can undo both.
      </p>
    </Form>
  );
}
