// Follows rollouts and reports their progress and outcome. src/model/services/rollout.ts defines their
// states.
//
// F1. Following ends when every rollout is complete or failed, or its service is deleted. A failure is
//     reported at once with the replica's last output, while the other rollouts are still followed.
// F2. A rollout continues when following stops.
// F3. The first service with ports makes the agents start their proxies, which may take longer than its
//     replicas. Its rollout counts as complete once they listen, so that the next line of a script can reach
//     it.

import { groupBy } from '../../../lib/group-by.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import {
  type FailedReplica,
  isProxyStarting,
  type Rollout,
  rolloutOf,
} from '../../../model/services/rollout.ts';
import { printable } from '../../../views/text.ts';
import { objectName } from '../../kinds.ts';
import type { Tone } from '../../output/colour.ts';
import type { LiveLine, LiveLines } from '../../output/live-lines.ts';
import { observe, type Objects, type ObjectSource, objectsNow } from '../inspect/observe.ts';
import { waitOf, withoutHeading } from './rollout-wait.ts';

type FollowEnd = 'complete' | 'failed' | 'stopped';

export interface FollowOutcome {
  /** `stopped`: by the signal. */
  readonly end: FollowEnd;
  /** As last seen; undefined for a service that is gone. */
  readonly rollouts: ReadonlyMap<string, Rollout | undefined>;
}

/** Receives the progress of rollouts: `show` for their state, `note` for separate messages. */
type RolloutReporter = Pick<LiveLines, 'show' | 'note'>;

/**
 * Like {@link followRollouts}, but stops after `forMs` or when `ended` resolves, and reports only failures.
 */
export async function checkRollouts(
  client: ObjectSource,
  names: readonly string[],
  options: {
    readonly forMs: number;
    readonly ended?: Promise<unknown>;
    readonly say: (text: string) => void;
  },
): Promise<FollowOutcome> {
  const { forMs, ended, say } = options;
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), forMs);
  void ended?.then(() => stop.abort());
  const lines: RolloutReporter = {
    show: () => undefined,
    note: (text) => {
      if (!stop.signal.aborted) say(text.split('\n').map(printable).join('\n'));
    },
  };
  try {
    return await followRollouts(client, names, { lines, signal: stop.signal });
  } finally {
    clearTimeout(timer);
  }
}

/** Follows the rollouts of the services `names` until all have ended, or `signal` is aborted. Throws what the client throws. */
export async function followRollouts(
  client: ObjectSource,
  names: readonly string[],
  options: { readonly lines: RolloutReporter; readonly signal: AbortSignal },
): Promise<FollowOutcome> {
  const { lines, signal } = options;
  const say = (text: string): void => lines.note(text);
  const reported = new Set<string>();
  /** The revision that has failed, by service. */
  const failed = new Map<string, number | undefined>();
  /** Services for which a failed replica was reported. */
  const explained = new Set<string>();
  /** The result of a rollout stays while its replicas are retried, since each of their failures is a note. */
  const failures = new Map<string, LiveLine>();
  let rollouts: ReadonlyMap<string, Rollout | undefined> = new Map();
  for await (const objects of observe(client, ['Service', 'Assignment', 'Node'], { signal, say })) {
    rollouts = heldForProxies(rolloutsIn(objects, names), objects);
    for (const [name, rollout] of rollouts) {
      if (rollout === undefined || rollout.state === 'failed') failed.set(name, rollout?.revision);
      else if (rollout.state === 'complete' || rollout.revision !== failed.get(name)) failed.delete(name);
      if (!failed.has(name)) failures.delete(name);
      for (const replica of rollout?.failed ?? []) {
        if (reported.has(replica.assignment)) continue;
        reported.add(replica.assignment);
        explained.add(name);
        lines.note(failureText(name, replica));
      }
      if (rollout?.reverted === undefined || reported.has(`${name} ${rollout.revision}`)) continue;
      reported.add(`${name} ${rollout.revision}`);
      lines.note(revertText(name, rollout, !explained.has(name)));
    }
    const replicas = replicasIn(objects);
    const current = [...rollouts].map(([name, one]) => {
      const line = failures.get(name) ?? lineOf(name, objects.get('Service', name), one, replicas.get(name));
      if (one?.state === 'failed' && one.failed.length > 0) failures.set(name, line);
      return line;
    });
    lines.show(current);
    const hasEnded = [...rollouts].every(([name, one]) => failed.has(name) || one?.state === 'complete');
    if (hasEnded) return { end: failed.size > 0 ? 'failed' : 'complete', rollouts }; // F1
  }
  return { end: 'stopped', rollouts };
}

export const rolloutTones: Readonly<Record<Rollout['state'], Tone | undefined>> = {
  waiting: undefined,
  progressing: undefined,
  complete: 'good',
  failed: 'bad',
};

/** The current rollout of each service in `names`; undefined for a service that does not exist. */
export async function rolloutsNow(
  client: ObjectSource,
  names: readonly string[],
): Promise<ReadonlyMap<string, Rollout | undefined>> {
  return rolloutsIn(await objectsNow(client, ['Service', 'Assignment']), names);
}

const replicasIn = (objects: Objects): ReadonlyMap<string, readonly Assignment[]> =>
  groupBy(objects.of('Assignment'), ({ spec }) => spec.service);

function rolloutsIn(objects: Objects, names: readonly string[]): ReadonlyMap<string, Rollout | undefined> {
  const replicas = replicasIn(objects);
  return new Map(
    names.map((name) => {
      const service = objects.get('Service', name);
      return [name, service === undefined ? undefined : rolloutOf(service, replicas.get(name) ?? [])];
    }),
  );
}

/** Keeps rollouts from counting as complete while a proxy does not listen yet (F3). */
function heldForProxies(
  rollouts: ReadonlyMap<string, Rollout | undefined>,
  objects: Objects,
): ReadonlyMap<string, Rollout | undefined> {
  const starting = objects.of('Node').find(isProxyStarting);
  if (starting === undefined) return rollouts;
  const message = `the proxy of ${starting.metadata.name} does not listen yet`;
  return new Map(
    [...rollouts].map(([name, rollout]) => {
      const isHeld = rollout?.state === 'complete' && objects.get('Service', name)?.spec.ports.length !== 0;
      return [name, isHeld ? { ...rollout, state: 'progressing', message } : rollout];
    }),
  );
}

/** An unfinished rollout shows what it waits for. `replicas`: those with the service's name. */
function lineOf(
  name: string,
  service: Service | undefined,
  rollout: Rollout | undefined,
  replicas: readonly Assignment[] = [],
): LiveLine {
  const key = objectName('service', name);
  if (service === undefined || rollout === undefined) return { key, text: `${key} is gone`, tone: 'bad' };
  const { revision, state, desired, updated, ready, old, message, failed } = rollout;
  const counts = `${updated}/${desired} updated, ${ready} ready${old === 0 ? '' : `, ${old} old`}`;
  const result = {
    key,
    text: `${key} revision ${revision}: ${state}: ${counts}: ${withoutHeading(message)}`,
    tone: rolloutTones[state],
  };
  if (state === 'complete' || (state === 'failed' && failed.length > 0)) return result;
  const { text, output } = waitOf(service, rollout, replicas);
  const detail = output === undefined ? undefined : `    last output: ${output}`;
  return state === 'failed' ? { ...result, detail } : { key, text: `${key}: ${text}`, detail };
}

/** Describes a replica's failure, followed by its last output lines. */
function failureText(service: string, { index, node, reason, exitCode, message }: FailedReplica): string {
  const [how = '', ...wrote] = message.split('\n');
  const code = exitCode === null || how.includes(String(exitCode)) ? '' : `, exit code ${exitCode}`;
  const first = `${objectName('service', service)}: replica ${index} failed on ${node}: ${reason}${code}`;
  return [`${first}${how === '' ? '' : `: ${how}`}`, ...wrote.map((line) => `    ${line}`)].join('\n');
}

/** Describes a reverted rollout; with `inFull`, adds the failed replica's last output lines. */
function revertText(service: string, { message, reverted = '' }: Rollout, inFull: boolean): string {
  const wrote = inFull ? reverted.split('\n').slice(1) : [];
  const first = inFull ? message : withoutHeading(message);
  return [`${objectName('service', service)}: ${first}`, ...wrote.map((line) => `    ${line}`)].join('\n');
}
