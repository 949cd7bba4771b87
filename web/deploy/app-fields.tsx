// The fields of the deploy form. Each source shows only those that apply to it.

import type { VNode } from 'preact';
import { type AppForm, defaultName, labels, type TextField } from '../../src/importing/form/fields.ts';
import { portOfImage } from '../../src/importing/image-ports.ts';
import { plainOriginOf } from '../../src/model/plain-tokens.ts';
import { templates } from '../../src/model/templates/templates.ts';
import { useSession } from '../session/session.ts';
import { Text, type TextProps, Variables } from './inputs.tsx';

const sources = { image: 'Container image', git: 'Git repository', template: 'Template', compose: 'Compose' };

const templateTitles = Object.fromEntries(
  Object.entries(templates).map(([id, { description }]) => [id, description]),
);

interface Props {
  readonly form: AppForm;
  /** The app exists, so its name and the kind of its source are fixed. */
  readonly isDeployed: boolean;
  readonly edit: (change: Partial<AppForm>) => void;
}

export function AppFields(props: Props): VNode {
  const { form, isDeployed, edit } = props;
  const { source } = form;
  const isSecure = useSession().isLocked;
  const isProgram = source === 'image' || source === 'git';
  const plainOrigin = form.token.trim() === '' ? undefined : plainOriginOf(form.url.trim());
  const text = (field: TextField, more: Partial<TextProps>): VNode => (
    <Text
      key={field}
      label={labels[field]}
      value={form[field]}
      onText={(value) => edit({ [field]: value })}
      {...more}
    />
  );
  return (
    <>
      {!isDeployed && <Choice {...props} field="source" legend="Source" titles={sources} />}
      {source === 'image' && text('image', { required: true, placeholder: 'ghcr.io/acme/shop:1.4' })}
      {source === 'git' && (
        <>
          {text('url', { required: true, placeholder: 'https://github.com/acme/shop.git' })}
          <div class="field-pairs">
            {text('branch', { placeholder: 'the default branch' })}
            {text('directory', { placeholder: 'the root' })}
          </div>
          {text('token', {
            rows: 1,
            class: 'masked',
            disabled: !isSecure,
            hint: `For a private repository. ${isSecure ? 'It becomes a secret.' : 'It needs a secure cluster.'}`,
          })}
          {plainOrigin !== undefined && (
            <label class="row">
              <input
                type="checkbox"
                checked={form.allowedOrigin === plainOrigin}
                onChange={({ currentTarget }) =>
                  edit({ allowedOrigin: currentTarget.checked ? plainOrigin : undefined })
                }
              />
              Send the token unencrypted to {plainOrigin}
            </label>
          )}
        </>
      )}
      {source === 'template' && <Choice {...props} field="template" legend="App" titles={templateTitles} />}
      {source === 'compose' &&
        text('compose', {
          required: true,
          rows: isDeployed ? 20 : 12,
          class: 'mono',
          hint: 'The variables below take the place of its .env file. Developers can read and edit the text later.',
        })}
      <div class="field-pairs">
        {source !== 'template' && text('name', { placeholder: defaultName(form), disabled: isDeployed })}
        {(source !== 'template' || templates[form.template].servesHttp) &&
          text('host', { hint: 'Optional, such as shop.example.org.' })}
        {source !== 'template' &&
          text('port', {
            placeholder: source === 'image' ? String(portOfImage(form.image.trim()) ?? '') : 'detected',
            hint: isProgram ? 'The port on which the app listens.' : 'The port that gets the host name.',
          })}
        {isProgram &&
          text('publish', { hint: 'On every machine. Automatic for a web app without a host name.' })}
      </div>
      {isProgram && text('volumes', { hint: 'Directories whose data must last, such as /data, /config.' })}
      <Variables variables={form.variables} onChange={(variables) => edit({ variables })} />
    </>
  );
}

const Choice = ({
  form,
  isDeployed,
  edit,
  field,
  legend,
  titles,
}: Props & {
  readonly field: 'source' | 'template';
  readonly legend: string;
  readonly titles: Readonly<Record<string, string>>;
}): VNode => (
  <fieldset class="choice" disabled={isDeployed}>
    <legend>{legend}</legend>
    {Object.entries(titles).map(([id, title]) => (
      <label>
        <input
          type="radio"
          name={field}
          checked={form[field] === id}
          onChange={() => edit({ [field]: id })}
        />
        {title}
      </label>
    ))}
  </fieldset>
);
