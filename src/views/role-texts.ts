// What each role permits, for the forms and commands that grant one.

import type { TokenRole } from '../model/security/roles.ts';

export const roleTexts: Readonly<Record<TokenRole, string>> = {
  readonly: 'Sees apps, machines, metrics and logs, but no secrets or values of settings. Changes nothing.',
  developer: 'Deploys and changes apps, and reads their secrets and data. Can run code on every machine.',
  admin: 'Does everything, also with machines, tokens and backups. Is root on every machine.',
  model: 'Only sends requests to models.',
};
