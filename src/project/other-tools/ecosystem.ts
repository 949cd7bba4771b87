// Ecosystem files of PM2 as manifests: each app becomes a service, or a job if it runs on a schedule.
//
// `script: 'serve'` becomes a static site. For a script that is missing or ignored by git, `build` runs the `build` script
// of package.json. `PORT`, `port`, or the default in the program's source becomes a published port, and a `.env` that git
// ignores becomes `envFile`. A job gets the time zone of this machine.

import { existsSync } from 'node:fs';
import { basename, dirname, extname, join, relative, resolve } from 'node:path';
import { Findings, type ManifestDraft, namesFor, ServiceDraft, shown } from '../../importing/draft.ts';
import { OrionError } from '../../lib/errors.ts';
import { jobLimits } from '../../lib/limits.ts';
import { isRaw, type Raw } from '../../model/documents/raw.ts';
import { nameFrom } from '../../model/names.ts';
import { checkoutRoot } from '../checkout.ts';
import { portFrom } from '../detect/listening.ts';
import { contains, isSent } from '../sent-files.ts';
import { DirectoryProgram } from './directory-program.ts';
import { commandOf, directoryOf, wordsOf } from './ecosystem-command.ts';
import { readEcosystem } from './ecosystem-file.ts';
import {
  isJob,
  sayRest,
  setLimits,
  setSchedule,
  setSupervision,
  withUsualKeys,
} from './ecosystem-options.ts';
import { ProgramPorts } from './program-ports.ts';
import { setEnvFile, setVariables, type Variables } from './program-variables.ts';
import { listsPackages } from './toolchains.ts';

interface Ecosystem {
  /** The directory in which PM2 would be started. */
  readonly home: string;
  /** The text of the file. */
  readonly text: string;
  /** `production` for `env_production`. */
  readonly environment: string | undefined;
  /** The variables of that environment in `deploy`. */
  readonly deployed: Raw;
  readonly ports: ProgramPorts;
}

const mapOf = (value: unknown): Raw => (isRaw(value) ? value : {});

/** `environment`: `production` for `env_production`. */
export async function importEcosystem(file: string, environment: string | undefined): Promise<ManifestDraft> {
  const { value, text } = await readEcosystem(file);
  const { apps: usual, pm2, deploy, ...others } = mapOf(value);
  const listed = [usual ?? pm2 ?? value].flat().filter(isRaw).map(withUsualKeys);
  const apps = listed.filter(({ script }) => typeof script === 'string' && script.trim() !== '');
  if (apps.length === 0) throw new OrionError('USAGE', `${file} lists no apps with a script`);

  const findings = new Findings();
  findings.note(
    'Each version runs in a fresh copy of its files. Keep data, such as uploads or SQLite, in a volume.',
  );
  for (const app of listed.filter((one) => !apps.includes(one))) {
    findings.todo(`Left out: the app ${shown(app['name'] ?? 'without a name')}, which has no script.`);
  }
  if (deploy !== undefined)
    findings.say(
      'Left out: deploy. orion apply sends the files itself; commands that prepare them belong in build.',
    );
  if ((usual ?? pm2) !== undefined) for (const key of Object.keys(others)) findings.say(`Left out: ${key}`);
  if (environment !== undefined && !apps.some((app) => `env_${environment}` in app)) {
    findings.todo(`No app has env_${environment}: check the name after --env.`);
  }
  if (/\bprocess\.env\b/.test(text)) {
    const names = [...new Set(inheritedIn(text))].join(', ') || 'variables';
    findings.say(
      `The file reads ${names} from its environment. The import passes none, so their defaults apply.`,
    );
  }

  const home = homeOf(file, apps);
  const deployed = mapOf(mapOf(mapOf(deploy)[environment ?? ''])['env']);
  const ecosystem = { home, text, environment, deployed, ports: new ProgramPorts() };
  // Two apps may have one name.
  const titles = apps
    .map(titleOf)
    .map((title, at, all) => (all.indexOf(title) === at ? title : `${title}-${at + 1}`));
  const names = namesFor(titles);
  const drafts = apps.map((app, at) => ({
    app,
    draft: new ServiceDraft(names.get(titles[at] ?? '') ?? `app-${at}`),
  }));
  // Apps often share their variables, PORT too. It belongs to one that listens.
  const steps = drafts.map(({ app, draft }) => convert(draft, app, ecosystem));
  for (const { finish } of steps.toSorted((a, b) => Number(b.listens) - Number(a.listens))) finish();
  return {
    name: nameFrom(basename(home)),
    directory: home,
    services: drafts.filter(({ app }) => !isJob(app)).map(({ draft }) => draft),
    jobs: drafts.filter(({ app }) => isJob(app)).map(({ draft }) => draft),
    notes: findings.all,
  };
}

/** The variables that `text` reads from `process.env`. */
const inheritedIn = (text: string): readonly string[] =>
  [...text.matchAll(/\bprocess\.env(?:\.|\[['"])(\w+)/g)].map(([, name = '']) => name);

/** PM2 resolves paths against the directory in which it is started: that of the file, or one above, for `config/pm2.json`. */
function homeOf(file: string, apps: readonly Raw[]): string {
  const own = dirname(resolve(file));
  const start = checkoutRoot() ?? process.cwd();
  const places = contains(start, own) ? [own, start] : [own];
  const hasScript = (place: string): boolean =>
    apps.some(({ cwd, script }) =>
      existsSync(resolve(place, typeof cwd === 'string' ? cwd : '.', String(script))),
    );
  return places.find(hasScript) ?? places.find(listsPackages) ?? own;
}

function titleOf(app: Raw): string {
  const script = String(app['script']);
  const title = shown(app['name'] ?? '') || basename(script, extname(script));
  return isJob(app) ? title.slice(0, jobLimits.nameCharsMax - 4) : title;
}

/** `finish` sets the port, and what depends on it. */
function convert(
  draft: ServiceDraft,
  app: Raw,
  ecosystem: Ecosystem,
): { readonly listens: boolean; readonly finish: () => void } {
  const { home, text, environment, deployed, ports } = ecosystem;
  const directory = directoryOf(draft, app, home);
  const written = {
    ...deployed,
    ...mapOf(app['env']),
    ...(app['port'] !== undefined && { PORT: app['port'] }),
    ...mapOf(app[`env_${environment}`]),
  };
  if (app['env'] !== undefined && !isRaw(app['env']))
    draft.todo(`Left out: env ${shown(app['env'])}, which is not a map.`);
  sayRest(draft, app, environment);
  if (app['script'] === 'serve') {
    return { listens: true, finish: () => setSite(draft, app, written, { ...ecosystem, directory }) };
  }
  const program = new DirectoryProgram({ home, directory, command: commandOf(draft, app, home, directory) });
  program.setIn(draft);
  const files = [program.directory, program.root, home].map((place) => join(place, '.env'));
  const file = files.find((one) => existsSync(one)) ?? join(home, '.env');
  const filed = setEnvFile(draft, file, { isNeeded: !isSent(program.root, file) || /\bdotenv\b/.test(text) });
  const env = valuesOf(draft, written, filed, text);
  if (isJob(app)) setSchedule(draft, app);
  else setSupervision(draft, app, program.source);
  setLimits(draft, app);
  if (program.source.includes('NODE_APP_INSTANCE')) {
    draft.todo('The program reads NODE_APP_INSTANCE, which only PM2 sets: let it read ORION_REPLICA_INDEX.');
  }
  const listening = program.listening({ ...filed, ...env });
  const finish = (): void => {
    const given = env['PORT'] ?? filed['PORT'];
    if (given !== undefined && portFrom(given) === undefined)
      draft.say(`PORT ${given} is not the number of a port.`);
    if (!isJob(app)) ports.set(draft, listening, portFrom(given));
    setVariables(draft, program, env, filed);
  };
  return { listens: listening.port !== undefined, finish };
}

/** The variables as texts. Those that the file takes from its environment get a comment. */
function valuesOf(draft: ServiceDraft, written: Raw, filed: Variables, text: string): Variables {
  const env: Record<string, string> = {};
  for (const [name, value] of Object.entries(written)) {
    const line = new RegExp(`\\b${name.replaceAll(/\W/g, '.')}['"]?\\s*:[^,\\n]*`).exec(text)?.[0] ?? '';
    const from = inheritedIn(line);
    const string = typeof value === 'string' ? value : JSON.stringify(value);
    const isMissing =
      value === null ||
      (typeof value === 'string' && /\bundefined\b/.test(value) && !line.includes('undefined'));
    if (name in filed && (isMissing || from.includes(name))) continue;
    const source = `PM2 takes it from ${from.join(' and ') || 'a variable'} in its environment`;
    if (isMissing) {
      draft.todo(
        `${name} has no value: ${source}. Write it under env, as a text, \${settings.NAME} or \${secrets.NAME}.`,
      );
      continue;
    }
    if (from.length > 0) draft.say(`${name} has its default: ${source}.`);
    env[name] = string;
  }
  return env;
}

/** `script: 'serve'` is PM2's own server for static files. */
function setSite(
  draft: ServiceDraft,
  app: Raw,
  env: Raw,
  place: Ecosystem & { readonly directory: string },
): void {
  const { home, directory, ports } = place;
  const args = wordsOf(app['args']);
  const [first = '.', second] = args.filter((word) => !word.startsWith('-'));
  const site = resolve(directory, shown(env['PM2_SERVE_PATH'] ?? first));
  const command = { kind: 'words', words: ['node', relative(directory, site) || '.'] } as const;
  const program = new DirectoryProgram({ home, directory, command });
  program.setFiles(draft);
  draft.set('path', draft.get('source') === undefined ? site : `/${relative(program.root, site)}`);
  draft.set('runtime', 'static');
  if (shown(env['PM2_SERVE_SPA'] ?? '') === 'true' || args.includes('-s')) {
    draft.set('static', { fallback: shown(env['PM2_SERVE_HOMEPAGE'] ?? 'index.html').replace(/^\.?\//, '') });
  }
  setSupervision(draft, app, '');
  const others = Object.keys(env).filter((name) => !/^PM2_SERVE_(?:PATH|PORT|SPA|HOMEPAGE)$/.test(name));
  if (others.length > 0) draft.say(`Left out, since a static site has no variables: ${others.join(', ')}`);
  if (shown(env['PM2_SERVE_BASIC_AUTH'] ?? '') === 'true') {
    draft.todo('The site had a password, so it is not published: add a route with auth.');
  } else ports.set(draft, { port: 'PORT' }, portFrom(env['PM2_SERVE_PORT'] ?? second) ?? 8080);
}
