// The form that creates a token or a key for models, and shows it once.

import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { parseLifetime } from '../../src/lib/duration.ts';
import { type TokenRole, tokenRoles } from '../../src/model/security/roles.ts';
import { client } from '../session/session.ts';
import { CopyField } from '../ui/copy.tsx';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { RoleField } from './role-field.tsx';

function RoleFields(): VNode {
  const [isKey, setIsKey] = useState(false);
  return (
    <>
      <RoleField roles={tokenRoles} onChange={(role) => setIsKey(role === 'model')} />
      {isKey && (
        <>
          <label class="field">
            Models, separated by commas (empty: all)
            <input name="models" />
          </label>
          <label class="field">
            Requests per minute (empty: no limit)
            <input name="rate" type="number" min={1} />
          </label>
          <label class="field">
            Tokens per day (empty: no limit)
            <input name="tokens" type="number" min={1} />
          </label>
        </>
      )}
    </>
  );
}

export function TokenForm(): VNode {
  // The dialog may have opened before this code was loaded.
  useLayoutEffect(() => document.querySelector<HTMLElement>('dialog input')?.focus(), []);
  return (
    <Form verb="Create" submit={createToken}>
      <label class="field">
        Name
        <input name="name" required />
      </label>
      <RoleFields />
      <label class="field">
        Lifetime (empty: until revoked)
        <input name="ttl" defaultValue="30d" />
      </label>
    </Form>
  );
}

async function createToken(field: Field): Promise<void> {
  const ttlSeconds = field('ttl') === '' ? undefined : parseLifetime(field('ttl'), 'Lifetime:');
  const { token } = await client.createToken({
    name: field('name'),
    role: field('role') as TokenRole,
    ...(field('role') === 'model' && {
      models: field('models').match(/[^\s,]+/g) ?? undefined,
      requestsPerMinute: Number(field('rate')) || undefined,
      tokensPerDay: Number(field('tokens')) || undefined,
    }),
    ttlSeconds,
  });
  openDialog(`Created token/${field('name')}`, () => (
    <>
      <CopyField label="Copy the token now. It is not shown again." value={token} />
      <footer class="row">
        <button class="primary" onClick={closeDialog}>
          Done
        </button>
      </footer>
    </>
  ));
}
