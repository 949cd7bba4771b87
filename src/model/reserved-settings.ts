// Settings that configure the cluster itself. They are validated before they are written.

import { aiSetting, parseAiOptions } from './ai-options.ts';
import { acmeSetting, parseAcmeOptions } from './network/acme-options.ts';
import { dnsSetting, parseDnsZones } from './network/dns-zones.ts';
import { parseHosts } from './network/hosts.ts';
import { parseMiddlewares } from './network/middlewares.ts';
import { parseProxyOptions } from './network/proxy-options.ts';
import { checkIsolationSetting, isolationSetting } from './network/segments.ts';
import { hostsSetting, middlewaresSetting, proxySetting } from './network/setting-names.ts';
import { otelSetting, parseOtelOptions } from './otel-options.ts';
import { checkRehearsalSchedule, rehearsalSetting } from './rehearsal-schedule.ts';
import { oidcSetting, parseOidcOptions } from './security/oidc-options.ts';
import { checkMountsSetting, mountsSetting } from './security/privileges.ts';

const checks: Readonly<Record<string, (text: string) => unknown>> = {
  [acmeSetting]: parseAcmeOptions,
  [aiSetting]: parseAiOptions,
  [dnsSetting]: parseDnsZones,
  [hostsSetting]: parseHosts,
  [middlewaresSetting]: parseMiddlewares,
  [isolationSetting]: checkIsolationSetting,
  [mountsSetting]: checkMountsSetting,
  [oidcSetting]: parseOidcOptions,
  [otelSetting]: parseOtelOptions,
  [proxySetting]: parseProxyOptions,
  [rehearsalSetting]: checkRehearsalSchedule,
};

/** Throws MALFORMED or INVALID if the cluster could not use the text. Other settings accept any text. */
export function checkSetting(name: string, text: string): void {
  if (Object.hasOwn(checks, name)) checks[name]?.(text);
}
