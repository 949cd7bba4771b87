// `healthcheck` as a ready check: Compose reports an unhealthy container, but does not restart it.
//
// The check always stays a command. A request from the agent would come from another address, and could not reach a
// program that listens on the container's loopback only.

import { startSecondsDefault } from '../../../model/services/health.ts';
import { rolloutDefaults } from '../../../model/services/rollout-policy.ts';
import type { Field } from '../load/field.ts';
import type { Member } from './app.ts';
import { secondsOf } from './units.ts';

export function setHealth(member: Member): void {
  const { service, draft, container } = member;
  const check = service.get('healthcheck');
  if (check === undefined) return;
  const isDisabled = check.get('disable')?.flag() === true;
  const test = check.get('test');
  const [kind, ...words] =
    typeof test?.content === 'string' ? ['CMD-SHELL', test.text()] : (test?.texts() ?? []);
  if (isDisabled || kind === 'NONE') {
    container['healthcheck'] = false;
    return check.accept();
  }
  if (test === undefined || kind === undefined) return;
  if (kind !== 'CMD' && kind !== 'CMD-SHELL')
    throw test.error('the list must begin with CMD, CMD-SHELL or NONE');
  // The engine passes further words of CMD-SHELL as arguments of the script.
  const command = kind === 'CMD' ? words : ['/bin/sh', '-c', ...words];
  // The engine takes zero for its default.
  const valueOf = (key: string, read: (field: Field) => number, standard: number, most: number): number => {
    const field = check.get(key);
    const wanted = (field && read(field)) || standard;
    const value = wanted === 0 ? 0 : Math.min(Math.max(wanted, 0.1), most);
    if (value !== wanted)
      draft.note(`healthcheck.${key} is changed to ${value}, the nearest that orion takes.`, 'health');
    return value;
  };
  const ready = {
    command,
    everySeconds: valueOf('interval', secondsOf, 30, 3_600),
    timeoutSeconds: valueOf('timeout', secondsOf, 30, 3_600),
    failures: valueOf('retries', (field) => field.number(), 3, 100),
  };
  const startSeconds = Math.ceil(valueOf('start_period', secondsOf, 0, 3_600));
  draft.set('health', { ready, ...(startSeconds > 0 && { startSeconds }) });
  if (startSeconds + startSecondsDefault > rolloutDefaults.deadlineSeconds) {
    const deadlineSeconds = startSeconds + rolloutDefaults.deadlineSeconds;
    draft.set('rollout', { ...(draft.get('rollout') as object | undefined), deadlineSeconds });
    draft.note('A rollout must outlast the start_period of its health check.', 'rollout');
  }
}
