// The one open dialog. The browser's <dialog> traps the focus, closes on Escape and returns the focus.

import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { withNouns } from '../../src/views/page-text.ts';
import { Signal, useSignal } from '../signal.ts';

interface Dialog {
  readonly title: string;
  /** Called on every render, so that a dialog stays live. */
  readonly content: () => ComponentChildren;
}

const current = new Signal<Dialog | undefined>(undefined);

export const openDialog = (title: string, content: Dialog['content']): void =>
  current.set({ title, content });
export const closeDialog = (): void => current.set(undefined);

/** Also while the browser has closed a held one, and `onClose` has not opened it again. */
export const hasDialog = (): boolean => current.value !== undefined;

let held: Dialog | undefined;

/** Keeps the user from dismissing the open dialog, whose request cannot be taken back. Returns the function that ends that. */
export function holdDialog(): () => void {
  const dialog = current.value;
  held = dialog;
  return () => {
    if (held === dialog) held = undefined;
  };
}

function onCancel(event: Event): void {
  if (held === current.value) event.preventDefault();
  else closeDialog();
}

/** A browser closes a dialog at the second Escape, whatever the page wants. */
function onClose({ currentTarget: element }: { readonly currentTarget: HTMLDialogElement }): void {
  if (current.value !== undefined && !element.open) element.showModal();
}

/** `cluster` names the cluster that the dialog acts on. */
export function Modal({ cluster }: { readonly cluster: string | undefined }): VNode {
  const dialog = useSignal(current);
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    element.current?.close();
    if (dialog === undefined) return;
    element.current?.showModal();
    element.current?.querySelector('input')?.select();
  }, [dialog]);
  useLayoutEffect(() => closeDialog, []); // the next user of this tab must not find it
  return (
    <dialog ref={element} aria-labelledby="dialog-title" onCancel={onCancel} onClose={onClose}>
      {dialog !== undefined && (
        <div class="stack" key={dialog.title}>
          <h2 id="dialog-title">
            {withNouns(dialog.title)}
            {cluster !== undefined && <span class="accent"> · cluster {cluster}</span>}
          </h2>
          {dialog.content()}
        </div>
      )}
    </dialog>
  );
}
