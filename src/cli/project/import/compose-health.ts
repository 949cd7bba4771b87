// `healthcheck` of a Compose file as `health` of a service.

import { isRaw } from '../../../model/documents/raw.ts';
import { type ComposePort, secondsOf, wordOf } from './compose-values.ts';
import type { ServiceDraft } from './draft.ts';

interface Checking {
  readonly ports: readonly ComposePort[];
  /** Its command runs in a container. */
  readonly isContainer: boolean;
  readonly draft: ServiceDraft;
}

export function composeHealth(given: unknown, checking: Checking): object | undefined {
  if (!isRaw(given) || given['disable'] === true) return undefined;
  const method = methodOf(given['test'], checking);
  if (method === undefined) return undefined;
  const startSeconds = secondsOf(given['start_period']);
  const times = {
    everySeconds: within(secondsOf(given['interval'])),
    timeoutSeconds: within(secondsOf(given['timeout'])),
    failures: typeof given['retries'] === 'number' ? Math.min(100, Math.max(1, given['retries'])) : undefined,
  };
  const own = Object.entries(times).filter(([, value]) => value !== undefined);
  return {
    ready: { ...method, ...Object.fromEntries(own) },
    ...(startSeconds !== undefined &&
      startSeconds >= 1 && { startSeconds: Math.min(3_600, Math.ceil(startSeconds)) }),
  };
}

const within = (seconds: number | undefined): number | undefined =>
  seconds === undefined ? undefined : Math.min(3_600, Math.max(0.1, seconds));

/** Converts a curl or wget request to the service itself into an HTTP check, which needs neither tool. */
const requestPattern =
  /^(?:\/usr\/bin\/)?(?:curl|wget)\b[^|;&]*?\bhttps?:\/\/(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\])(?::(\d+))?(\/[^\s'"|;&#]*)?['"]?[^|;&]*(?:\|\|\s*exit\s+\d+)?$/;

function methodOf(test: unknown, { ports, isContainer, draft }: Checking): object | undefined {
  const words = Array.isArray(test) ? test.map(String) : ['CMD-SHELL', wordOf(test)];
  const [kind = '', ...command] = words;
  if (kind === 'NONE' || command.length === 0 || command[0] === '') return undefined;
  const line = command.join(' ').trim();
  const [request, port, path = '/'] = requestPattern.exec(line) ?? [];
  if (request !== undefined) {
    const at = ports.findIndex(({ inner }) => inner === Number(port ?? 80));
    if (at <= 0 && ports.length > 0) return { http: path };
  }
  if (!isContainer) draft.say('It runs on the node: its programs must be installed there.', 'health');
  return { command: kind === 'CMD' ? command : ['sh', '-c', line] };
}
