// Decides from a receiver's response whether it has accepted a request, and why not.

import { STATUS_CODES } from 'node:http';
import type { ChannelType } from '../../model/channels.ts';
import type { WebhookResponse } from '../../platform/notify/http.ts';
import type { SendFailure } from './delivery.ts';

/** These can depend on the content: a filter in front of a receiver returns 403, and a script that cannot handle it 500. */
const rejectingStatuses = new Set([400, 403, 406, 409, 413, 414, 415, 422, 500]);

/** Healthchecks.io responds with 200 to pings that it ignores. */
const ignoredPings = new Map([
  ['OK (not found)', 'the monitor has no check with this id: check the URL'],
  ['OK (rate limited)', 'the monitor ignored the request because of its rate limit: raise everySeconds'],
]);

/** The field of a JSON error that has its reason. */
const reasonFields: Readonly<Partial<Record<ChannelType, string>>> = {
  discord: 'message',
  gotify: 'errorDescription',
  heartbeat: 'msg', // Uptime Kuma
  ntfy: 'error',
  telegram: 'description',
};

export function failureOf(type: ChannelType, response: WebhookResponse): SendFailure | undefined {
  const { ok, status, retryAfterMs } = response;
  const text = response.text.trim();
  const fields = fieldsOf(text);
  const reason = type === 'slack' ? /^\w+$/.exec(text)?.[0] : fields[reasonFields[type] ?? ''];
  const detail = typeof reason === 'string' ? reason : undefined;
  if (!ok) {
    const error = `HTTP ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd();
    return { error, detail, retryAfterMs, ...(rejectingStatuses.has(status) && { isRejection: true }) };
  }
  const error = ignoredPings.get(text);
  if (error !== undefined) return { error };
  const isRefused = type !== 'webhook' && fields['ok'] === false;
  return isRefused ? { error: `HTTP ${status} with an error in its body`, detail } : undefined;
}

function fieldsOf(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    return {};
  }
}
