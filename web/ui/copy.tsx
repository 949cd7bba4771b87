// Copies a token, a link or a command.

import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';

/** A page without TLS has no clipboard API, and a browser may deny it. */
async function copy(text: string, beside: HTMLElement): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const field = Object.assign(document.createElement('textarea'), { value: text });
    beside.after(field); // Everything outside an open dialog is inert.
    field.select();
    const isCopied = document.execCommand('copy');
    field.remove();
    beside.focus();
    return isCopied;
  }
}

export function CopyButton({ text }: { readonly text: string }): VNode {
  const [last, setLast] = useState<{ readonly text: string; readonly isCopied: boolean }>();
  const button = useRef<HTMLButtonElement>(null);
  const onClick = async (): Promise<void> => {
    if (button.current !== null) setLast({ text, isCopied: await copy(text, button.current) });
  };
  return (
    <button ref={button} type="button" aria-live="polite" onClick={() => void onClick()}>
      {last?.text !== text ? 'Copy' : last.isCopied ? 'Copied' : 'Copy it by hand'}
    </button>
  );
}

export const CopyField = ({ label, value }: Readonly<Record<'label' | 'value', string>>): VNode => (
  <div class="copy-field">
    <label class="field">
      {label}
      <input class="mono" readOnly value={value} onFocus={(event) => event.currentTarget.select()} />
    </label>
    <CopyButton text={value} />
  </div>
);
