// The changes of an app, newest first, each with a way back to it.

import type { VNode } from 'preact';
import { anonymousActor } from '../../src/model/actors.ts';
import { changesText, historyVersionOf, readAppHistory } from '../../src/views/apps/history.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { resultTones } from '../../src/views/pages/revisions.ts';
import { printable } from '../../src/views/text.ts';
import { useOnce } from '../live/once.ts';
import { client } from '../session/session.ts';
import { Pending } from '../ui/notices.tsx';
import { Panel } from '../ui/parts.tsx';
import { Ago, Badge } from '../ui/text.tsx';
import { appCommand } from './commands.tsx';
import { openUndo } from './undo.tsx';

export function History({ subject }: { readonly subject: AppSubject }): VNode {
  const response = useOnce(() => readAppHistory(client, subject.app), historyVersionOf(subject.app));
  const mayUndo = appCommand('undo', subject) !== undefined;
  return (
    <Panel title="Changes">
      <ol class="list items">
        {valueOf(response)?.map((one) => (
          <li key={one.revision}>
            <div>
              <p class="strong">{printable(changesText(one))}</p>
              <p class="dim small">
                Revision {one.revision} · {one.actor !== anonymousActor && `${printable(one.actor)} · `}
                <Ago at={one.time} />
              </p>
            </div>
            <Badge text={one.result} tone={resultTones[one.result]} />
            {mayUndo && !one.isRunning && (
              <button class="quiet" onClick={() => openUndo(subject, one.revision)}>
                Go back to it
              </button>
            )}
          </li>
        ))}
      </ol>
      <Pending response={response} text="Reading its history…" />
    </Panel>
  );
}
