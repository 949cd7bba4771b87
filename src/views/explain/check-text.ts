// Health checks in words. Apart from their schemas, so that commands need not load those.

import type { Check } from '../../model/services/health.ts';

/** What a check asks, for people. */
export function checkText({ http, tcp, command, message, port }: Check): string {
  if (http !== undefined) return `GET ${http}${port === undefined ? '' : ` on port ${port}`}`;
  if (tcp !== undefined) return `connection to port ${tcp}`;
  return command === undefined ? `message "${message}"` : `command ${command.join(' ')}`;
}
