// The actions that start and end silences.

import { alertLimits } from '../../features/alerts/limits.ts';
import type { Alert } from '../../features/alerts/schema.ts';
import { silencesOf } from '../../features/alerts/view.ts';
import { durationMs } from '../../lib/duration.ts';
import { type Outcome, say } from '../model/outcome.ts';
import { ask, line, send, write } from '../model/questions.ts';
import { plural } from '../model/wording.ts';
import type { KindAction } from './kind-view.ts';

export const silenceDurationHint = `a duration such as 30m, 2h or 7d, up to ${alertLimits.silenceSecondsMax / 86_400}d`;

/** Undefined unless `text` fits `silenceDurationHint`. */
export function silenceSeconds(text: string): number | undefined {
  const seconds = Math.floor((durationMs(text.trim()) ?? 0) / 1_000);
  return seconds > 0 && seconds <= alertLimits.silenceSecondsMax ? seconds : undefined;
}

function silence(alerts: readonly string[], duration: string): Outcome {
  const forSeconds = silenceSeconds(duration);
  if (forSeconds === undefined) return say(`"${duration}" is not ${silenceDurationHint}`);
  return send(
    alerts.map((alert) =>
      write(`silence alert/${alert} for ${duration}`, (client) => client.silence({ alert, forSeconds })),
    ),
  );
}

export const silenceAction: KindAction<Alert> = {
  key: 'S',
  hint: 'silence',
  description: 'send no messages about it for some time',
  role: 'developer',
  label: 'Silence',
  run: (names) => ({
    kind: 'prompt',
    title: `Silence ${names.length === 1 ? names[0] : `${names.length} alerts`} for`,
    text: '2h',
    onText: (text) => silence(names, text),
  }),
};

export const endEffect = 'messages about its alert resume';

export const unsilenceAction: KindAction<Alert> = {
  key: 'U',
  hint: 'unsilence',
  description: 'end its silences',
  role: 'developer',
  label: ({ metadata }, world) => (silencesOf(world, metadata.name).length > 0 ? 'End silence' : undefined),
  run(alerts, world) {
    const names = alerts.flatMap((alert) => silencesOf(world, alert)).map(({ metadata }) => metadata.name);
    if (names.length === 0) return undefined;
    return ask(
      `End ${plural(names.length, 'silence')}`,
      names.map((name) => line(`silence/${name}: ${endEffect}`)),
      names.map((name) => write(`end silence/${name}`, (client) => client.delete('silences', name))),
    );
  },
};
