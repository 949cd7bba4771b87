// The hold on an app, such as an update or a move. Without one, the result of its last update, that one is available, or that its check fails.

import type { VNode } from 'preact';
import { holdOf, updateFactsOf } from '../../src/views/apps/facts.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { printable } from '../../src/views/text.ts';
import { Ago, capitalized, withCode } from '../ui/text.tsx';
import { appCommand } from './commands.tsx';
import { ReleaseLinks } from './update.tsx';

/** `isBrief`: it shows only a hold. */
export function UpdateStatus({
  subject,
  isBrief,
}: {
  readonly subject: AppSubject;
  readonly isBrief: boolean;
}): VNode | null {
  const hold = holdOf(subject);
  if (hold !== undefined)
    return (
      <p class="notice accent" role="status">
        <strong>{hold.label}:</strong> {withCode(hold.text)} You can leave this page.
      </p>
    );
  if (isBrief) return null;
  const { result, failedChecks, available } = updateFactsOf(subject);
  const update = appCommand('update', subject);
  return (
    <>
      {result && (
        <details
          key={result.id}
          class={`notice result ${result.headline.tone}`}
          open={result.headline.tone !== 'good'}
        >
          <summary>
            <strong>{result.headline.text}</strong> · <Ago at={result.time} />
          </summary>
          <p>{withCode(result.text.replace(/^[a-z]+ /, capitalized))}</p>
          {result.output.length > 0 && <pre class="listing">{result.output.map(printable).join('\n')}</pre>}
        </details>
      )}
      {failedChecks.map((text) => (
        <p class="notice warn">{withCode(`${capitalized(text)}.`)}</p>
      ))}
      {available && (
        <div class="notice accent row spread">
          <p>
            <strong>{available.headline}</strong> {available.text}
            <ReleaseLinks notes={available.releaseNotes} />
          </p>
          {update && (
            <button class="primary" onClick={update.run}>
              Review the update
            </button>
          )}
        </div>
      )}
    </>
  );
}
