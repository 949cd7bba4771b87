// The choice of a role, with what it permits.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TokenRole } from '../../src/model/security/roles.ts';
import { roleTexts } from '../../src/views/role-texts.ts';

interface RoleFieldProps {
  readonly roles: readonly TokenRole[];
  readonly onChange?: (role: TokenRole) => void;
}

export function RoleField({ roles, onChange }: RoleFieldProps): VNode {
  const [role, setRole] = useState<TokenRole>('readonly');
  const choose = (chosen: TokenRole): void => {
    setRole(chosen);
    onChange?.(chosen);
  };
  return (
    <>
      <label class="field">
        Role
        <select
          name="role"
          aria-describedby="role-text"
          onChange={(event) => choose(event.currentTarget.value as TokenRole)}
        >
          {roles.map((one) => (
            <option>{one}</option>
          ))}
        </select>
      </label>
      <p
        id="role-text"
        class={role === 'developer' || role === 'admin' ? 'notice warn' : 'notice'}
        aria-live="polite"
      >
        {roleTexts[role]}
      </p>
    </>
  );
}
