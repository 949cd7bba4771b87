// The form that invites a person, and shows the link once.

import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { parseLifetime } from '../../src/lib/duration.ts';
import { type Role, roles } from '../../src/model/security/roles.ts';
import type { InvitationLink } from '../../src/protocol/api/tokens.ts';
import { invitationNotes } from '../../src/views/invitation-notes.ts';
import { member } from '../federation/member.ts';
import { readOrigins } from '../session/origins.ts';
import { hub, useSession } from '../session/session.ts';
import { CopyField } from '../ui/copy.tsx';
import { type Field, Form } from '../ui/form.tsx';
import { closeDialog, openDialog } from '../ui/modal.tsx';
import { withCode } from '../ui/text.tsx';
import { RoleField } from './role-field.tsx';

export function InvitationForm(): VNode {
  const { isRouted } = useSession();
  // The dialog may have opened before this code was loaded.
  useLayoutEffect(() => document.querySelector<HTMLElement>('dialog input')?.focus(), []);
  return (
    <Form verb="Create link" submit={(field) => invite(field, isRouted)}>
      {member !== undefined && (
        <p class="notice warn">
          The person gets this role at the hub, and through it in all members, not only in {member}.
        </p>
      )}
      <label class="field">
        Name
        <input name="name" required />
      </label>
      <RoleField roles={roles} />
      <label class="field">
        Lifetime of the access (empty: until revoked)
        <input name="ttl" />
      </label>
    </Form>
  );
}

async function invite(field: Field, isRouted: boolean): Promise<void> {
  const name = field('name');
  const ttlSeconds = field('ttl') === '' ? undefined : parseLifetime(field('ttl'), 'Lifetime:');
  const { origins } = await readOrigins(isRouted);
  const link = await hub.inviteUser({ name, role: field('role') as Role, ttlSeconds });
  openDialog(`Invitation for ${name}`, () => <Created name={name} link={link} origins={origins} />);
}

interface CreatedProps {
  readonly name: string;
  readonly link: InvitationLink;
  readonly origins: readonly string[];
}

function Created({ name, link, origins }: CreatedProps): VNode {
  const [origin, setOrigin] = useState(origins[0] ?? location.origin);
  return (
    <>
      <CopyField label="Copy the link now. It is not shown again." value={origin + link.path} />
      {origins.length > 1 && (
        <label class="field">
          Address that {name} can reach
          <select value={origin} onChange={(event) => setOrigin(event.currentTarget.value)}>
            {origins.map((one) => (
              <option key={one}>{one}</option>
            ))}
          </select>
        </label>
      )}
      {invitationNotes(name, link, origins).map((note) => (
        <p>{withCode(note)}</p>
      ))}
      <footer class="row">
        <button class="primary" onClick={closeDialog}>
          Done
        </button>
      </footer>
    </>
  );
}
