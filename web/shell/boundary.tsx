// Contains an exception in one view, so that the navigation and all other views keep working.

import type { ComponentChildren } from 'preact';
import { useErrorBoundary } from 'preact/hooks';
import { messageOf } from '../../src/lib/errors.ts';

export function Boundary({ children }: { readonly children: ComponentChildren }): ComponentChildren {
  const [error, retry] = useErrorBoundary((cause) => reportError(cause));
  if (error === undefined) return children;
  return (
    <p class="notice bad row spread" role="alert">
      This view failed: {messageOf(error)}. If the cluster was upgraded, reload the page.
      <button onClick={retry}>Try again</button>
    </p>
  );
}
