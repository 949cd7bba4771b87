// Whether an app survives the loss of its machine, what prevents that, and the button that protects it.

import type { VNode } from 'preact';
import { survivalOf } from '../../src/views/apps/facts.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { Icon } from '../ui/icon.tsx';
import { Panel } from '../ui/parts.tsx';
import { Ago, capitalized, withCode } from '../ui/text.tsx';
import { appCommand } from './commands.tsx';

export function Survival({ subject }: { readonly subject: AppSubject }): VNode {
  const title = 'If its machine fails';
  const survival = survivalOf(subject);
  if (survival === undefined)
    return (
      <Panel title={title}>
        <p class="dim">The leader has not reported yet.</p>
      </Panel>
    );
  const { verdict, outlook, obstacles, rehearsal, protecting } = survival;
  const protect = appCommand('protect', subject);
  return (
    <Panel title={title}>
      <p class={`strong ${verdict.tone}`}>
        <Icon name={verdict.tone === 'warn' || verdict.tone === 'bad' ? 'alert' : 'check'} /> {verdict.text}
      </p>
      {outlook !== undefined && <p class="dim">{withCode(outlook)}</p>}
      {obstacles.map(({ message, hint, isProtectable }) => (
        <div key={message}>
          <p>{withCode(message.replace(/^(the|no|it) /, capitalized))}.</p>
          {hint !== undefined && !(isProtectable && (protect ?? protecting)) && (
            <p class="dim small">{withCode(capitalized(hint))}.</p>
          )}
        </div>
      ))}
      {rehearsal && (
        <p class="dim small">
          Its last rehearsal <span class={rehearsal.tone}>{rehearsal.text}</span>, <Ago at={rehearsal.at} />.
        </p>
      )}
      {protecting !== undefined && (
        <p class="notice accent" role="status">
          Protecting it: {withCode(protecting)}
        </p>
      )}
      {protect && (
        <p>
          <button class="primary" onClick={protect.run}>
            {protect.label}
          </button>
        </p>
      )}
    </Panel>
  );
}
