// Ecosystem files of PM2 as manifests: each app becomes a service.

import { availableParallelism } from 'node:os';
import { basename, dirname, extname, resolve } from 'node:path';
import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { isRaw, type Raw } from '../../../model/documents/raw.ts';
import { scriptPattern } from '../detect/packages.ts';
import { nameFrom } from '../project.ts';
import { pairsOf, sizeOf, wordOf, wordsOf } from './compose-values.ts';
import { setDirectoryProgram } from './directory-program.ts';
import { type ManifestDraft, namesFor, ServiceDraft, shown } from './draft.ts';
import { readEcosystem } from './ecosystem-file.ts';

/** Keys that are converted elsewhere, or whose function orion has built in. */
const passedOver = new Set(
  (
    'name script args cwd interpreter exec_interpreter interpreter_args node_args interpreterArgs ' +
    'nodeArgs instances exec_mode env max_memory_restart autorestart kill_timeout wait_ready ' +
    'listen_timeout port watch ignore_watch watch_delay out_file error_file log_file output error log ' +
    'merge_logs combine_logs log_date_format time log_type pid_file min_uptime max_restarts restart_delay ' +
    'exp_backoff_restart_delay vizion source_map_support instance_var namespace append_env_to_name pmx ' +
    'automation treekill force filter_env disable_source_map_support shutdown_with_message cron_restart ' +
    'increment_var'
  ).split(' '),
);

/** `environment`: `production` for `env_production`. */
export async function importEcosystem(file: string, environment: string | undefined): Promise<ManifestDraft> {
  const value = await readEcosystem(file);
  const listed = isRaw(value) && value['apps'] !== undefined ? value['apps'] : value;
  const apps = (Array.isArray(listed) ? listed : [listed])
    .filter(isRaw)
    .filter(({ script }) => script !== undefined);
  if (apps.length === 0) throw new OrionError('USAGE', `${file} lists no apps with a script`);
  const home = dirname(resolve(file));
  const titles = apps.map(titleOf);
  const names = namesFor(titles);
  const services = apps.map((app, at) =>
    serviceOf(app, names.get(titles[at] ?? '') ?? `app-${at}`, { home, environment }),
  );
  const notes =
    isRaw(value) && value['deploy'] !== undefined
      ? ['Left out: deploy. orion apply sends the files to the nodes itself.']
      : [];
  return { name: nameFrom(basename(home)), services, notes };
}

/** Two apps may have one name, or none. */
function titleOf({ name, script }: Raw, at: number, all: readonly Raw[]): string {
  const title = wordOf(name) || basename(wordOf(script), extname(wordOf(script)));
  const isFirst =
    all.findIndex((one) => one['name'] === name && (name !== undefined || one['script'] === script)) === at;
  return isFirst ? title : `${title}-${at + 1}`;
}

function serviceOf(
  app: Raw,
  name: string,
  { home, environment }: { readonly home: string; readonly environment: string | undefined },
): ServiceDraft {
  const draft = new ServiceDraft(name);
  const directory = resolve(home, typeof app['cwd'] === 'string' ? app['cwd'] : '.');
  const program = setDirectoryProgram(draft, directory, commandOf(app, directory));
  const env = {
    ...pairsOf(app['env']),
    ...(environment !== undefined && pairsOf(app[`env_${environment}`])),
  };
  setPort(draft, env['PORT'] ?? app['port'], program?.port);
  const { PORT: _port, ...variables } = env;
  const reported = Object.entries(variables).filter(([, text]) => text !== undefined);
  if (reported.length > 0) draft.set('env', Object.fromEntries(reported));
  setInstances(draft, app['instances']);
  const memory = sizeOf(app['max_memory_restart']);
  if (memory !== undefined) draft.set('resources', { limits: { memory } });
  if (app['autorestart'] === false) draft.set('restart', 'never');
  const seconds = Math.min(3_600, Math.ceil(Number(app['kill_timeout'] ?? 1_600) / 1_000));
  draft.set('stop', { signal: 'SIGINT', ...(seconds > 2 && { graceSeconds: seconds }) });
  if (app['wait_ready'] === true) draft.set('health', { ready: { message: 'ready' } });
  sayRest(draft, app, environment);
  return draft;
}

/** The command line that PM2 runs in `directory`. */
function commandOf(app: Raw, directory: string): readonly string[] {
  const script = String(app['script']);
  const given = app['interpreter'] ?? app['exec_interpreter'];
  const args = wordsOf(app['args']) ?? [];
  const options =
    wordsOf(app['interpreter_args'] ?? app['interpreterArgs'] ?? app['node_args'] ?? app['nodeArgs']) ?? [];
  const file = script.startsWith(directory)
    ? script.slice(directory.length + 1)
    : script.replace(/^\.\//, '');
  const interpreters: Readonly<Record<string, string>> = {
    '.py': 'python3',
    '.sh': 'sh',
    '.rb': 'ruby',
    '.php': 'php',
    '.pl': 'perl',
  };
  const known = scriptPattern.test(script) ? 'node' : interpreters[extname(script)];
  const interpreter = typeof given === 'string' && given !== '' ? given : known;
  if (interpreter === undefined || interpreter === 'none') return [script, ...args];
  return [interpreter, ...options, file, ...args];
}

function setPort(draft: ServiceDraft, given: unknown, listens: 'PORT' | number | undefined): void {
  const port = Number(given ?? (typeof listens === 'number' ? listens : 0));
  if (Number.isInteger(port) && port >= 1 && port <= 65_535) {
    if (listens === port) {
      draft.set(
        'ports',
        [{ name: 'http', port }],
        `It always listens on port ${port}: only nodes that run it serve that port.`,
      );
      return;
    }
    draft.set(
      'ports',
      [{ name: 'http', publish: port }],
      `Every node serves it on port ${port}. Each replica gets its own port in PORT.`,
    );
  } else if (listens !== undefined) draft.set('ports', [{ name: 'http' }]);
}

/** A cluster of PM2 runs on one machine; replicas run on all. */
function setInstances(draft: ServiceDraft, given: unknown): void {
  const wanted = given === 'max' ? 0 : Number(given ?? 1);
  if (!Number.isInteger(wanted)) return draft.say(`Not understood, and left out: instances ${shown(given)}`);
  if (wanted > 0) {
    if (wanted > 1) draft.set('replicas', Math.min(wanted, limits.replicasMax));
    return;
  }
  const cores = availableParallelism();
  draft.set(
    'replicas',
    Math.max(1, cores + wanted),
    `instances: ${String(given)} on this machine with ${cores} cores; they run on all nodes together.`,
  );
}

function sayRest(draft: ServiceDraft, app: Raw, environment: string | undefined): void {
  if (app['watch'] === true || Array.isArray(app['watch']))
    draft.say('Left out: watch. While you develop, use orion dev --watch.');
  if (app['cron_restart'] !== undefined) {
    draft.say(
      `Left out: cron_restart ${shown(app['cron_restart'])}. Type orion restart ${draft.name} in a cron job.`,
    );
  }
  for (const [key, value] of Object.entries(app)) {
    if (passedOver.has(key) || value === null || value === false) continue;
    if (!key.startsWith('env_')) draft.say(`Left out: ${key} ${shown(value)}`);
    else if (environment === undefined) {
      draft.say(`Left out: ${key}. To use it: orion import --env ${key.slice(4)}`);
    }
  }
}
