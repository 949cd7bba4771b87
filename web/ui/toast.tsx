// The result of the last action. A success goes away by itself; a failure stays until it is dismissed or replaced.

import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { printable } from '../../src/cli/text.ts';
import type { Span } from '../../tui/model/cells.ts';
import { Signal, useSignal } from '../signal.ts';
import { Icon } from './icon.tsx';
import { capitalized } from './text.tsx';

const successMs = 6_000;

export const toast = new Signal<Span | undefined>(undefined);

const dismiss = (): void => toast.set(undefined);

export function Toast(): VNode {
  const shown = useSignal(toast);
  useEffect(() => {
    const timer = shown?.tone === 'good' ? setTimeout(dismiss, successMs) : undefined;
    return () => clearTimeout(timer);
  }, [shown]);
  useEffect(() => dismiss, []);
  return (
    <div aria-live="polite">
      {shown !== undefined && (
        <p class="card toast">
          <Icon name={shown.tone === 'good' ? 'check' : 'alert'} tone={shown.tone} />
          {capitalized(printable(shown.text))}
          <button class="quiet" aria-label="Dismiss" onClick={dismiss}>
            <Icon name="cross" />
          </button>
        </p>
      )}
    </div>
  );
}
