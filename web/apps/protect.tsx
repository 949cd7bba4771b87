// The dialog that protects a running app. The user chooses which of its directories become volumes, and sees the verdict for that choice.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import {
  foreseeProtection,
  type Plan,
  planProtectionOf,
  protectionTexts,
} from '../../src/importing/protect-running.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { send } from '../../src/views/model/questions.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { formatBytes, printable } from '../../src/views/text.ts';
import { settle } from '../actions/settle.tsx';
import { useOnce } from '../live/once.ts';
import { client } from '../session/session.ts';
import { closeDialog } from '../ui/modal.tsx';
import { Close, Pending } from '../ui/notices.tsx';
import { capitalized, prose, withCode } from '../ui/text.tsx';

export function Protect({ subject }: { readonly subject: AppSubject }): VNode {
  const response = useOnce((signal) => planProtectionOf(client, subject, signal));
  const plan = valueOf(response);
  if (plan !== undefined) return <Choice subject={subject} plan={plan} />;
  return (
    <>
      <Pending response={response} text={protectionTexts.measuring} />
      <Close />
    </>
  );
}

interface Props {
  readonly subject: AppSubject;
  readonly plan: Plan;
}

function Choice({ subject, plan }: Props): VNode {
  const [rows, setRows] = useState(plan.rows);
  return (
    <>
      {plan.rows.map((row) => (
        <label key={row.title} class="choice">
          <input
            type="checkbox"
            checked={row.conversion !== undefined && rows.includes(row)}
            disabled={row.conversion === undefined}
            onChange={() => setRows(plan.rows.filter((one) => rows.includes(one) !== (one === row)))}
          />
          <span>
            {printable(row.title)}{' '}
            {row.bytes !== undefined && <span class="dim">{formatBytes(row.bytes)}</span>}
          </span>
          <span class="dim small">{withCode(capitalized(row.result))}</span>
        </label>
      ))}
      <Verdict key={rows.map(({ title }) => title).join()} subject={subject} plan={{ ...plan, rows }} />
    </>
  );
}

/** Each choice gets its own, so the button never confirms the verdict of an earlier one. */
function Verdict({ subject, plan }: Props): VNode {
  const response = useOnce(() => foreseeProtection(client, subject, plan));
  const { lines = [], writes = [] } = valueOf(response) ?? {};
  const confirm = (): void => {
    closeDialog();
    settle(send(writes));
  };
  return (
    <>
      <div class="stack" aria-live="polite">
        <Pending response={response} text={protectionTexts.planning} />
        {lines.map((line) => (
          <p>{prose([line])}</p>
        ))}
      </div>
      <footer class="row">
        <button onClick={closeDialog}>Cancel</button>
        <button class="primary" disabled={writes.length === 0} onClick={confirm}>
          Protect {subject.app.name}
        </button>
      </footer>
    </>
  );
}
