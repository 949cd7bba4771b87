// Downloads the recovery sheet, and then says what a recovery from it would not bring back.

import type { VNode } from 'preact';
import { client } from '../../session/session.ts';
import { downloadText } from '../../ui/download.ts';
import { Form } from '../../ui/form.tsx';
import { openDialog } from '../../ui/modal.tsx';
import { Close, Warnings } from '../../ui/notices.tsx';

async function download(): Promise<void> {
  const { text, warnings } = await client.recoverySheet();
  if (text === undefined)
    throw new Error('This peer has an older release: upgrade it, or use the dashboard of another peer.');
  downloadText('sheet.txt', text);
  openDialog('Print sheet.txt', () => (
    <div class="stack">
      <p>
        Write the recovery key into its blank, keep the paper away from the machines, and delete the file.
      </p>
      <Warnings texts={warnings} />
      <Close />
    </div>
  ));
}

export const SheetForm = (): VNode => (
  <Form verb="Download" submit={download}>
    <p>
      The sheet has the addresses, credentials and passwords of all backup targets, and the steps of a
      recovery.
    </p>
    <p class="notice warn">It opens all backups, so download it only to a computer that you trust.</p>
  </Form>
);
