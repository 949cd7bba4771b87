// How a command states the role that it needs. Each command that a user can send, and each of its fields, has an entry, or the
// registry does not compile. The route has a role, too; these entries also see the state, and hold for every route.

import type { CommandBody } from '../../model/command.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { firstOf, type Privileges } from './privileged.ts';

/** Why `command` needs the role admin; undefined if a developer may send it. It runs if its field is present, and the reason is stored in the audit. */
export type Rule<Command> = (command: Command, privileges: Privileges) => Reason | undefined;

type FieldOf<Command> = Command extends unknown
  ? Exclude<keyof Command, 'kind' | keyof Fenced | keyof Preconditions>
  : never;

/** `peer`: only the cluster itself proposes it. Otherwise the role that each field needs. */
type RoleOf<Command> = 'admin' | 'peer' | Readonly<Record<FieldOf<Command>, 'developer' | Rule<Command>>>;

type Roles<Body extends CommandBody> = {
  readonly [Kind in Body['kind']]: RoleOf<Extract<Body, { readonly kind: Kind }>>;
};

/** A command of the leader needs an entry only if the leader proposes it in the name of a developer. */
export type CommandRoles<Body extends CommandBody> = Roles<Exclude<Body, Fenced>> &
  Partial<Roles<Extract<Body, Fenced>>>;

/** A command without an entry needs `admin`. */
export function reasonForCommand(
  roles: CommandRoles<CommandBody>,
  command: CommandBody,
  privileges: Privileges,
): Reason | undefined {
  const fields = roles[command.kind] as
    | Readonly<Record<string, 'developer' | Rule<CommandBody>>>
    | string
    | undefined;
  if (typeof fields !== 'object') return ['admin-command', command.kind];
  return firstOf(Object.entries(fields), ([field, rule]) =>
    rule === 'developer' || Reflect.get(command, field) === undefined ? undefined : rule(command, privileges),
  );
}
