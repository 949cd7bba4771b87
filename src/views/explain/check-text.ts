// Formats a health check. Separate from its schema, so that the CLI need not load zod.

import type { Check } from '../../model/services/health.ts';

export function checkText({ http, tcp, command, message, port }: Check): string {
  if (http !== undefined) return `GET ${http}${port === undefined ? '' : ` on port ${port}`}`;
  if (tcp !== undefined) return `connection to port ${tcp}`;
  return command === undefined ? `message "${message}"` : `command ${command.join(' ')}`;
}
