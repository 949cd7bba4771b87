// Shows the problems of a form. One that begins with the label or the name of a field, as in `Image: is required`, stands at that
// field, under its label.

import { type RefObject, render, type VNode } from 'preact';
import { useId, useLayoutEffect, useState } from 'preact/hooks';
import { capitalized, withCode } from './text.tsx';

type Control = HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement;

const keyOf = (text: string): string => text.toLowerCase().replaceAll(/[^a-z\d]/g, '');

/** Without a remark, such as that of `Lifetime (empty: until revoked)`. A variable has no label. */
const labelOf = ({ labels }: Control): string | undefined =>
  [...(labels?.[0]?.childNodes ?? [])]
    .find((one) => one instanceof Text)
    ?.textContent?.split(/ \(|,/)[0]
    ?.trim();

const wordsOf = (text = ''): string => `${text.toLowerCase()} `;

/** A variable is known by the name that the user has typed. */
function controlFor(form: HTMLElement, field: string): Control | undefined {
  const controls = [...form.querySelectorAll<Control>('input, textarea, select')];
  return (
    controls.find(({ name }) => name !== '' && keyOf(name) === keyOf(field)) ??
    controls.find((one) => wordsOf(labelOf(one)) === wordsOf(field)) ??
    controls.find((one) => wordsOf(labelOf(one)).startsWith(wordsOf(field))) ??
    controls.find((one) => one.closest('.variable') !== null && one.value === field)
  );
}

/** Returns the function that removes the text again. */
function attach(control: Control, text: string, id: string): () => void {
  const note = Object.assign(document.createElement('p'), { id, className: 'field-problem small bad' });
  note.setAttribute('role', 'alert');
  const labelled = text.replace(/^[^:]+/, (field) => labelOf(control) || field);
  render(<>{withCode(labelled)}</>, note);
  (control.closest('.field, .variable, label') ?? control).after(note);
  control.setAttribute('aria-invalid', 'true');
  control.setAttribute('aria-errormessage', id);
  return () => {
    note.remove();
    control.removeAttribute('aria-invalid');
    control.removeAttribute('aria-errormessage');
  };
}

interface Props {
  readonly form: RefObject<HTMLElement | null>;
  readonly problems: readonly string[];
}

/** The other problems stand where this component is. */
export function FieldProblems({ form, problems }: Props): VNode {
  const id = useId();
  const [others, setOthers] = useState<readonly string[]>([]);
  useLayoutEffect(() => {
    const controls = problems.map((problem) => {
      const field = /^([^:\n]+): /.exec(problem)?.[1];
      return field === undefined || form.current === null ? undefined : controlFor(form.current, field);
    });
    setOthers(problems.filter((_, at) => controls[at] === undefined));
    const removals = problems.map((text, at) => controls[at] && attach(controls[at], text, `${id}-${at}`));
    controls.find(Boolean)?.focus();
    return () => removals.forEach((remove) => remove?.());
  }, [problems.join('\n')]);
  return (
    <>
      {others.map((problem) => (
        <p class="notice bad" role="alert">
          {withCode(capitalized(problem))}
        </p>
      ))}
    </>
  );
}
