// The options of a PM2 app that say how it is supervised. Each is converted, or named in a comment.

import { availableParallelism } from 'node:os';
import { type ServiceDraft, shown } from '../../importing/draft.ts';
import { limits } from '../../lib/limits.ts';
import type { Raw } from '../../model/documents/raw.ts';
import { scheduleProblem } from '../../model/jobs/schedule.ts';
import { localTimeZone } from '../../model/schedule-zones.ts';

/** Other spellings of keys. The ones that PM2 reads are in its lib/API/schema.json. */
const aliases: Readonly<Record<string, readonly string[]>> = {
  script: ['exec', 'cmd', 'command'],
  interpreter: ['exec_interpreter'],
  node_args: ['interpreter_args'],
  cron_restart: ['cron'],
};

/** `app` with one spelling for each key. PM2 also reads `maxMemoryRestart` as `max_memory_restart`. */
export function withUsualKeys(app: Raw): Raw {
  const entries = Object.entries(app).map(([written, value]) => {
    const key = written.startsWith('env_')
      ? written
      : written.replaceAll(/[A-Z]/g, (one) => `_${one.toLowerCase()}`);
    const usual = Object.keys(aliases).find((one) => aliases[one]?.includes(key)) ?? key;
    return [usual !== written && app[usual] ? written : usual, value] as const;
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== null));
}

const isOff = (value: unknown): boolean => value === false || value === 'false';
const isOn = (value: unknown): boolean =>
  value !== undefined && !isOff(value) && value !== 0 && value !== '0' && value !== '';
const endsAtZero = (app: Raw): boolean => [app['stop_exit_codes']].flat().map(String).includes('0');

/** PM2 has no jobs. Its users write a restart on a schedule, for an app that is not restarted when it ends. */
export const isJob = (app: Raw): boolean =>
  isOn(app['cron_restart']) && (isOff(app['autorestart']) || endsAtZero(app));

export function setSchedule(draft: ServiceDraft, app: Raw): void {
  const schedule = shown(app['cron_restart']);
  const problem = scheduleProblem(schedule);
  if (problem !== undefined)
    return draft.todo(`Left out: cron_restart ${schedule} (${problem}). Write it as schedule.`);
  draft.set('schedule', schedule);
  draft.note(`PM2 also runs it once at the start: orion run ${draft.name}`, 'schedule');
  draft.set(
    'timeZone',
    localTimeZone(),
    'PM2 uses the time zone of its machine; this is that of this machine.',
  );
  draft.set('overlap', 'replace');
  const instances = instancesOf(draft, app);
  if (instances > 1) draft.set('parallel', instances);
}

/** `source`: the text of the program. */
export function setSupervision(draft: ServiceDraft, app: Raw, source: string): void {
  const instances = instancesOf(draft, app);
  if (isOff(app['autostart'])) {
    draft.set('replicas', 0, `autostart is off. To start it: orion scale ${draft.name} ${instances}`);
  } else if (instances > 1) draft.set('replicas', instances);
  if (isOff(app['autorestart'])) draft.set('restart', 'never');
  else if (endsAtZero(app)) draft.set('restart', 'on-failure');
  if (isOn(app['cron_restart'])) {
    draft.say(
      `Left out: cron_restart ${shown(app['cron_restart'])}. Services do not restart on a schedule. If this program ends by itself, add autorestart: false and import again, which makes it a job.`,
    );
  }
  if (!isOn(app['wait_ready'])) return;
  // PM2 goes on after `listen_timeout`. A check that never passes would keep the service unready.
  if (draft.get('runtime') === 'node' && /process\.send\b/.test(source)) {
    draft.set('health', { ready: { message: 'ready' } });
  } else {
    draft.say(
      "Left out: wait_ready, which needs an entry that calls process.send('ready'). Write health instead.",
    );
  }
}

/** A cluster of PM2 runs on one machine; replicas run on all. */
function instancesOf(draft: ServiceDraft, { instances = 1 }: Raw): number {
  const wanted = Number.parseInt(shown(instances), 10) || 0;
  if (wanted > limits.replicasMax) draft.say(`instances ${wanted} became ${limits.replicasMax}, the limit.`);
  if (wanted > 0) return Math.min(wanted, limits.replicasMax);
  const cores = availableParallelism();
  draft.say(
    `instances ${shown(instances)} was counted for the ${cores} cores of this machine; they run on all nodes together.`,
  );
  return Math.max(1, cores + wanted);
}

export function setLimits(draft: ServiceDraft, app: Raw): void {
  const { max_memory_restart: most, kill_timeout: timeout = 1_600 } = app;
  const [, digits, unit] = /^(\d+)([KMG])?B?$/i.exec(shown(most ?? '')) ?? [];
  if (digits !== undefined && Number(digits) > 0) {
    draft.set('resources', {
      limits: { memory: unit === undefined ? Number(digits) : `${digits}${unit.toUpperCase()}i` },
    });
    draft.note(
      'From max_memory_restart. Above it, a replica is killed at once and started again.',
      'resources',
    );
  } else if (most !== undefined) draft.say(`Not understood, and left out: max_memory_restart ${shown(most)}`);
  const seconds = Math.min(3_600, Math.ceil(Number(timeout) / 1_000));
  draft.set('stop', { signal: 'SIGINT', ...(seconds > 2 && { graceSeconds: seconds }) });
}

const converted = new Set(
  (
    'name script args cwd interpreter node_args instances exec_mode execute_command env port max_memory_restart ' +
    'autorestart autostart kill_timeout wait_ready cron_restart'
  ).split(' '),
);

/** Options whose absence changes nothing for the program. */
const replaced: readonly (readonly [RegExp, string])[] = [
  [/^(?:out|output|err|error|log|time)(?:_|$)|_logs$/, 'orion logs shows the output, with times'],
  [
    /^(?:min_uptime|max_restarts|listen_timeout|kill_retry_time|treekill)$|restart_delay$/,
    'orion restarts with growing pauses, and never gives up',
  ],
  [/^(?:ignore_)?watch/, 'while you develop, use orion dev --watch'],
  [
    /^(?:pid|pid_file|vizion|pmx|automation|namespace|force|filter_env|append_env_to_name|windows_hide)$/,
    'only PM2 needs this',
  ],
];

const hints: Readonly<Record<string, string>> = {
  env_file: 'PM2 does not read it either; to use it, write envFile',
  instance_var: 'the number of a replica is in ORION_REPLICA_INDEX',
  increment_var: 'each replica has its own PORT, and its number in ORION_REPLICA_INDEX',
  shutdown_with_message: 'the program gets the signal in stop instead',
  stop_exit_codes: 'only exit code 0 can end a service, with restart: on-failure',
  ...Object.fromEntries(
    ['user', 'uid', 'gid'].map((key) => [key, 'it runs as the user that the agent has for services']),
  ),
};

/** `environment`: the name of the `env_…` that is used. */
export function sayRest(draft: ServiceDraft, app: Raw, environment: string | undefined): void {
  const isDone = (key: string): boolean =>
    converted.has(key) ||
    app[key] === false ||
    key === `env_${environment}` ||
    (key === 'stop_exit_codes' && String(app[key]) === '0');
  const rest = new Set(Object.keys(app).filter((key) => !isDone(key)));
  for (const [pattern, why] of replaced) {
    const keys = [...rest].filter((key) => pattern.test(key) && rest.delete(key));
    if (keys.length > 0) draft.note(`Left out: ${keys.join(', ')}; ${why}.`);
  }
  for (const key of rest) {
    if (Object.hasOwn(hints, key)) draft.say(`Left out: ${key} ${shown(app[key])}; ${hints[key] ?? ''}.`);
    else if (!key.startsWith('env_')) draft.say(`Left out: ${key} ${shown(app[key])}`);
    else {
      const text = `Left out: ${key}. To use it: orion import --env ${key.slice(4)}`;
      draft.add(environment === undefined ? 'check' : 'note', text);
    }
  }
}
