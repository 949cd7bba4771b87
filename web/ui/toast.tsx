// The result of the last action. A failure stays until it is dismissed or replaced; other messages go away by themselves.

import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Span } from '../../src/views/model/cells.ts';
import { printable } from '../../src/views/text.ts';
import { Signal, useSignal } from '../signal.ts';
import { Icon } from './icon.tsx';
import { capitalized } from './text.tsx';

const successMs = 6_000;

export const toast = new Signal<Span | undefined>(undefined);

const dismiss = (): void => toast.set(undefined);

export function Toast(): VNode {
  const shown = useSignal(toast);
  const isFailure = shown?.tone === 'warn' || shown?.tone === 'bad';
  useEffect(() => {
    const timer = isFailure ? undefined : setTimeout(dismiss, successMs);
    return () => clearTimeout(timer);
  }, [shown]);
  useEffect(() => dismiss, []);
  return (
    <div aria-live="polite">
      {shown !== undefined && (
        <p class="card toast">
          <Icon name={isFailure ? 'alert' : 'check'} tone={shown.tone} />
          {capitalized(printable(shown.text))}
          <button class="quiet" aria-label="Dismiss" onClick={dismiss}>
            <Icon name="cross" />
          </button>
        </p>
      )}
    </div>
  );
}
