// What a view shows in place of a response, or next to it: a wait, a failure, warnings.

import type { VNode } from 'preact';
import type { Fetched } from '../../src/views/model/response.ts';
import { closeDialog } from './modal.tsx';
import { capitalized, withCode } from './text.tsx';

/** Shows nothing once there is a value. */
export function Pending({
  response,
  text,
}: {
  readonly response: Fetched<unknown>;
  readonly text: string;
}): VNode | null {
  if (response === undefined)
    return (
      <p class="dim" aria-busy="true">
        {text}
      </p>
    );
  return 'error' in response ? (
    <p class="notice bad" role="alert">
      {withCode(response.error)}
    </p>
  ) : null;
}

export const Warnings = ({ texts = [] }: { readonly texts: readonly string[] | undefined }): VNode => (
  <>
    {texts.map((text) => (
      <p class="notice warn">{withCode(capitalized(text))}</p>
    ))}
  </>
);

/** The footer of a dialog that has nothing to confirm. */
export const Close = (): VNode => (
  <footer class="row">
    <button onClick={closeDialog}>Close</button>
  </footer>
);
