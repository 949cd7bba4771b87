// The inputs that the deploy form and the edit dialog share.

import './deploy.css';
import type { VNode } from 'preact';
import { useId } from 'preact/hooks';
import type { Variable } from '../../src/importing/form/fields.ts';
import { pastedVariables } from '../../src/importing/form/pasted.ts';
import { isSecret } from '../../src/importing/form/variables.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { withLineEndsOf } from '../../src/lib/line-ends.ts';
import { useSession } from '../session/session.ts';
import { Icon } from '../ui/icon.tsx';
import { toast } from '../ui/toast.tsx';

export interface TextProps {
  readonly label: string;
  readonly value: string;
  readonly onText: (text: string) => void;
  /** The field of the manifest, whose problems it shows. */
  readonly name?: string;
  readonly hint?: string;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly disabled?: boolean;
  /** For text with line breaks. */
  readonly rows?: number;
  readonly class?: string;
}

export function Text({ label, hint, onText, ...rest }: TextProps): VNode {
  const id = useId();
  const props = {
    ...rest,
    id,
    'aria-describedby': hint && `${id}-hint`,
    onInput: (event: { readonly currentTarget: { readonly value: string } }) =>
      onText(withLineEndsOf(rest.value, event.currentTarget.value)),
  };
  return (
    <div class="field text-field">
      <label for={id}>{label}</label>
      {rest.rows === undefined ? <input {...props} /> : <textarea {...props} />}
      {hint && (
        <p id={`${id}-hint`} class="dim small">
          {hint}
        </p>
      )}
    </div>
  );
}

export const scheduleHint = 'Such as 0 3 * * * for every night. Semicolons separate several.';

export function Select(props: {
  readonly label: string;
  readonly value: string;
  /** Each value with its title. */
  readonly options: readonly (readonly [string, string])[];
  readonly onChoice: (value: string) => void;
}): VNode {
  const id = useId();
  return (
    <div class="field text-field">
      <label for={id}>{props.label}</label>
      <select
        id={id}
        value={props.value}
        onChange={({ currentTarget }) => props.onChoice(currentTarget.value)}
      >
        {props.options.map(([value, title]) => (
          <option value={value}>{title}</option>
        ))}
      </select>
    </div>
  );
}

export const Checkbox = ({
  label,
  onChange,
  ...rest
}: Pick<TextProps, 'label' | 'name' | 'disabled'> & {
  readonly checked: boolean;
  readonly onChange: (isChecked: boolean) => void;
}): VNode => (
  <label class="row">
    <input type="checkbox" {...rest} onChange={({ currentTarget }) => onChange(currentTarget.checked)} />
    {label}
  </label>
);

/** The last row is always empty, so a new variable needs no button. */
export function Variables({
  variables,
  onChange,
}: {
  readonly variables: readonly Variable[];
  readonly onChange: (variables: readonly Variable[]) => void;
}): VNode {
  return (
    <fieldset class="variables">
      <legend>Variables</legend>
      {[...variables, { name: '', value: '' }].map((variable, at) => (
        <Row
          variable={variable}
          number={at + 1}
          isLast={at === variables.length}
          replace={(...rows) => onChange(variables.toSpliced(at, 1, ...rows))}
        />
      ))}
      <p class="dim small">
        To add many, paste a .env file into a name.{' '}
        {useSession().isLocked ? 'Secrets cannot be read back.' : 'Secrets need a secure cluster.'}
      </p>
    </fieldset>
  );
}

function Row({
  variable,
  number,
  isLast,
  replace,
}: {
  readonly variable: Variable;
  readonly number: number;
  readonly isLast: boolean;
  readonly replace: (...rows: readonly Variable[]) => void;
}): VNode {
  const isSecure = useSession().isLocked;
  const isMasked = isSecure && isSecret(variable);
  const onPaste = (event: ClipboardEvent): void => {
    const text = event.clipboardData?.getData('text') ?? '';
    if (!text.includes('=')) return;
    event.preventDefault();
    try {
      replace(...(isLast ? [] : [variable]), ...pastedVariables(text));
    } catch (error) {
      toast.set({ text: messageOf(error), tone: 'bad' });
    }
  };
  return (
    <div class="variable">
      <input
        class="mono"
        aria-label={`Variable ${number}`}
        placeholder="NAME"
        value={variable.name}
        onPaste={onPaste}
        onInput={({ currentTarget }) => replace({ ...variable, name: currentTarget.value })}
      />
      <textarea
        class={isMasked ? 'mono masked' : 'mono'}
        aria-label={`Value ${number}`}
        placeholder="value"
        rows={1}
        value={variable.value}
        onKeyDown={submitOnEnter}
        onInput={({ currentTarget }) =>
          replace({ ...variable, value: withLineEndsOf(variable.value, currentTarget.value) })
        }
      />
      <label class="small">
        <input
          type="checkbox"
          aria-label={`Secret ${number}`}
          checked={isMasked}
          disabled={!isSecure}
          onChange={() => replace({ ...variable, isSecret: !isMasked })}
        />
        Secret
      </label>
      <button
        type="button"
        class="quiet"
        aria-label={`Remove variable ${number}`}
        disabled={isLast}
        onClick={() => replace()}
      >
        <Icon name="cross" />
      </button>
    </div>
  );
}

/** A value may have several lines, but Enter must not add an invisible one to a password. */
function submitOnEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  (event.target as HTMLTextAreaElement).form?.requestSubmit();
}
