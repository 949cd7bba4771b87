// Settings that the cluster reads itself. What they say is checked before they are written.

import { dnsSetting, parseDnsZones } from '../features/dns-records/schema.ts';
import { acmeSetting, parseAcmeOptions } from './network/acme-options.ts';
import { checkMountsSetting, mountsSetting } from './security/privileges.ts';

const checks: Readonly<Record<string, (text: string) => unknown>> = {
  [acmeSetting]: parseAcmeOptions,
  [dnsSetting]: parseDnsZones,
  [mountsSetting]: checkMountsSetting,
};

/** Throws MALFORMED or INVALID for a text that the cluster could not use. Any text is right for settings of users. */
export function checkSetting(name: string, text: string): void {
  if (Object.hasOwn(checks, name)) checks[name]?.(text);
}
