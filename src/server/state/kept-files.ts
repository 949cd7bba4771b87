// Who may read the setting with an app's Compose file (src/model/pasted-form.ts): the role that may change the app.

import type { Service } from '../../model/objects.ts';
import { pastedFormPrefix } from '../../model/pasted-form.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { firstOf, type Privileges } from './privileged.ts';

const servicesOf = ({ valueUsers }: Privileges, setting: string): readonly Service[] =>
  setting.startsWith(pastedFormPrefix) ? valueUsers.ofKeptFile(setting) : [];

/** Why a developer may neither change nor use `setting`. */
export const protectionOfKeptFile = (privileges: Privileges, setting: string): Reason | undefined =>
  firstOf(servicesOf(privileges, setting), (one) => privileges.protectionOf(one));

/** The CLI stores the file before it creates the app, which may turn out to be privileged. */
export const isOpenToDevelopers = (privileges: Privileges, setting: string): boolean =>
  servicesOf(privileges, setting).length > 0 && protectionOfKeptFile(privileges, setting) === undefined;
