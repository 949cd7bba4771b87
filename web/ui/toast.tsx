// The result of the last action. Progress and failures stay until they are dismissed or replaced; other messages go away by themselves.

import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Span } from '../../src/views/model/cells.ts';
import { Signal, useSignal } from '../signal.ts';
import { Icon } from './icon.tsx';
import { capitalized, withCode } from './text.tsx';

const successMs = 6_000;

export const toast = new Signal<(Span & { readonly isPending?: true }) | undefined>(undefined);

const dismiss = (): void => toast.set(undefined);

export function Toast(): VNode {
  const shown = useSignal(toast);
  const isFailure = shown?.tone === 'warn' || shown?.tone === 'bad';
  useEffect(() => {
    const timer = isFailure || shown?.isPending ? undefined : setTimeout(dismiss, successMs);
    return () => clearTimeout(timer);
  }, [shown]);
  useEffect(() => dismiss, []);
  return (
    <div aria-live="polite">
      {shown !== undefined && (
        <p class="card toast">
          <Icon name={isFailure ? 'alert' : shown.isPending ? 'clock' : 'check'} tone={shown.tone} />
          <span>{withCode(capitalized(shown.text))}</span>
          <button class="quiet" aria-label="Dismiss" onClick={dismiss}>
            <Icon name="cross" />
          </button>
        </p>
      )}
    </div>
  );
}
