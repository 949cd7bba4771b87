// The dialog that asks the registries for newer images, and begins an update to exactly those that it shows.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AppMembers } from '../../src/model/apps.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import {
  planUpdate,
  updatableServices,
  type ReleaseNotes,
  type UpdateQuery,
  updateTexts,
} from '../../src/views/apps/update.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { useOnce } from '../live/once.ts';
import { appPath } from '../paths.ts';
import { navigate } from '../router.ts';
import { client } from '../session/session.ts';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { Close, Pending, Warnings } from '../ui/notices.tsx';
import { withCode } from '../ui/text.tsx';

export const openUpdate = ({ app }: AppSubject): void =>
  openDialog(`Update ${app.name}`, () => <Update app={app} />);

export const ReleaseLinks = ({ notes }: { readonly notes: readonly ReleaseNotes[] }): VNode => (
  <span class="row">
    {notes.map(({ service, url }) => (
      <a key={url} href={url} title={url} target="_blank" rel="noreferrer">
        Release notes{notes.length > 1 && ` of ${service}`}
      </a>
    ))}
  </span>
);

function Update({ app }: { readonly app: AppMembers }): VNode {
  const [question, setQuestion] = useState<UpdateQuery>({ app: app.name });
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
          {updatableServices(app).map((name) => (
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
  readonly question: UpdateQuery;
  readonly onOther: () => void;
}): VNode {
  const response = useOnce(() => planUpdate(client, name, question));
  const {
    changes = [],
    reported = [],
    releaseNotes = [],
    warnings,
    isCurrent,
    start,
  } = valueOf(response) ?? {};
  const other = (
    <p>
      <button type="button" onClick={onOther}>
        Choose another tag
      </button>
    </p>
  );
  const remarks = (
    <>
      {releaseNotes.length > 0 && <ReleaseLinks notes={releaseNotes} />}
      <Warnings texts={warnings} />
      {reported.map(({ text, note }) => (
        <p key={text}>
          <strong>{text}</strong> is only reported: {withCode(note)}
        </p>
      ))}
    </>
  );
  if (start === undefined)
    return (
      <>
        <Pending response={response} text={updateTexts.pending} />
        {isCurrent && <p>{updateTexts.current}</p>}
        {remarks}
        {other}
        <Close />
      </>
    );
  const submit = async (field: Field): Promise<void> => {
    await start({ trial: field('trial') === 'on' }).send(client);
    closeDialog();
    navigate(appPath(name), { replace: true });
  };
  return (
    <Form verb={`Update ${name}`} submit={submit}>
      <div class="row spread">
        <dl class="facts">
          {changes.map(({ service, text }) => [<dt>{service}</dt>, <dd class="strong">{text}</dd>])}
        </dl>
        {other}
      </div>
      {remarks}
      <label class="choice">
        <input type="checkbox" name="trial" defaultChecked />
        <span>Try it on a copy of the data first</span>
        <span class="dim small">{updateTexts.trial}</span>
      </label>
      <p class="dim">{updateTexts.effect}</p>
    </Form>
  );
}
