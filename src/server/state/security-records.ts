// Stores a cluster's security records (src/model/security/security.ts), which are few and rarely written.

import type { AccountRow } from '../../model/security/accounts.ts';
import type { LoginsRow } from '../../model/security/logins.ts';
import type {
  CredentialRow,
  InviteRow,
  MachineRole,
  SealedSecretRow,
  SecurityRecord,
  SecurityRow,
} from '../../model/security/security.ts';
import type { EndedSessionsRow } from '../../model/security/sessions.ts';
import type { TakeoverRow } from '../../model/takeover.ts';
import { byCodeUnits, keyOf, type RowKey, rowKey, type RowWrite, securityKey, takeoverKey } from './row.ts';
import { same } from './same.ts';
import type { SecurityView } from './view.ts';

export class SecurityRecords implements SecurityView {
  readonly #rows: Map<RowKey, SecurityRecord>;

  constructor(rows: Iterable<SecurityRecord>) {
    this.#rows = new Map([...rows].map((row) => [keyOf(row), row]));
  }

  get cluster(): SecurityRow | undefined {
    return this.#rows.get(securityKey) as SecurityRow | undefined;
  }

  get takeover(): TakeoverRow | undefined {
    return this.#rows.get(takeoverKey) as TakeoverRow | undefined;
  }

  credential(role: MachineRole, name: string): CredentialRow | undefined {
    return this.#rows.get(rowKey('credential', `${role}/${name}`)) as CredentialRow | undefined;
  }

  credentials(): readonly CredentialRow[] {
    return this.values().filter((row) => row.kind === 'Credential');
  }

  invite(id: string): InviteRow | undefined {
    return this.#rows.get(rowKey('invite', id)) as InviteRow | undefined;
  }

  invites(): readonly InviteRow[] {
    return this.values().filter((row) => row.kind === 'Invite');
  }

  endedSessions(token: string): EndedSessionsRow | undefined {
    return this.#rows.get(rowKey('sessions', token)) as EndedSessionsRow | undefined;
  }

  logins(token: string): LoginsRow | undefined {
    return this.#rows.get(rowKey('logins', token)) as LoginsRow | undefined;
  }

  namesWithLogins(): readonly string[] {
    return this.values().flatMap((row) => (row.kind === 'Logins' ? row.token : []));
  }

  account(email: string): AccountRow | undefined {
    return this.#rows.get(rowKey('account', email)) as AccountRow | undefined;
  }

  accounts(): readonly AccountRow[] {
    return this.values().filter((row) => row.kind === 'Account');
  }

  secret(name: string): SealedSecretRow | undefined {
    return this.#rows.get(rowKey('sealed', name)) as SealedSecretRow | undefined;
  }

  secrets(): readonly SealedSecretRow[] {
    return this.values().filter((row) => row.kind === 'SealedSecret');
  }

  /** Sorted by key. */
  values(): readonly SecurityRecord[] {
    return [...this.#rows].sort(([a], [b]) => byCodeUnits(a, b)).map(([, row]) => row);
  }

  put(row: SecurityRecord): void {
    this.#rows.set(keyOf(row), row);
  }

  delete(row: SecurityRecord): void {
    this.#rows.delete(keyOf(row));
  }

  /** The writes that turn `before` into these records. */
  writesSince(before: SecurityRecords): readonly RowWrite[] {
    const keys = new Set([...before.#rows.keys(), ...this.#rows.keys()]);
    return [...keys].flatMap((key) => {
      const write = { key, before: before.#rows.get(key), after: this.#rows.get(key) };
      return same(write.before, write.after) ? [] : [write];
    });
  }
}
