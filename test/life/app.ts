// The app `notes`, with which the user lives. It takes numbered writes, and records in its data which versions have run on it.
// real/image.ts has the same program as a shell script.

export const app = 'app/notes';
export const webService = 'notes-web';
export const dataVolume = 'notes-data';
export const publishedPort = 3_000;

/**
 * What a version does at its first start on some data. `migrates`: earlier versions refuse the data from then on. `damages`: it drops
 * all rows, and serves. `crashes`: it drops them, and exits at each start.
 */
export const conducts = ['good', 'migrates', 'damages', 'crashes'] as const;

export type Conduct = (typeof conducts)[number];

export interface Version {
  /** Rises with each release. */
  readonly number: number;
  readonly conduct: Conduct;
}

export interface Data {
  readonly rows: readonly number[];
  /** The versions that have started on it, in order, without immediate repetitions. */
  readonly ran: readonly number[];
  /** The last version that has migrated it. */
  readonly schema: number;
  /** How often the app's job has run on it. */
  readonly ticks: number;
}

export const noData: Data = { rows: [], ran: [], schema: 0, ticks: 0 };

/** The response of a running app. */
export interface Page {
  readonly version: number;
  /** The value of its variable `EDIT`. */
  readonly edit: number;
}

/** The data after a start of `version`, and whether the program then serves. */
export function startOn(data: Data, { number, conduct }: Version): { data: Data; serves: boolean } {
  const isFirst = data.ran.at(-1) !== number;
  const isRefused = data.schema > number;
  const dropsRows = isFirst && !isRefused && (conduct === 'damages' || conduct === 'crashes');
  return {
    data: {
      ...data,
      rows: dropsRows ? [] : data.rows,
      ran: isFirst ? [...data.ran, number] : data.ran,
      schema: conduct === 'migrates' && !isRefused ? number : data.schema,
    },
    serves: !isRefused && conduct !== 'crashes',
  };
}

export interface AppFile {
  readonly tag: string;
  /** The number of the last edit, which is a variable of the app. */
  readonly edit: number;
  readonly hasBackups: boolean;
  /** A second service, with a volume and a port that only the app can reach. */
  readonly hasDatabase: boolean;
  readonly failover: 'auto' | 'manual' | undefined;
  /** The update policy of its web server. */
  readonly update?: { readonly mode: 'auto' | 'notify'; readonly tags?: string; readonly schedule: string };
}

const check = ['wget', '-qO-', 'http://127.0.0.1:8080/cgi-bin/page'];

/** `registry` has the repositories `notes` and `tools`. JSON is YAML, too. */
export function composeFile(registry: string, file: AppFile): string {
  const { tag, edit, hasBackups, hasDatabase, failover, update } = file;
  const healthcheck = { test: ['CMD', ...check], interval: '1s' };
  const common = { restart: 'unless-stopped', healthcheck };
  const web = {
    ...common,
    image: `${registry}/notes:${tag}`,
    ports: [`${publishedPort}:8080`],
    environment: { EDIT: String(edit) },
    volumes: ['data:/data'],
    ...(update && { 'x-orion': { update } }),
  };
  const db = { ...common, image: `${registry}/tools:1`, expose: ['8080'], volumes: ['db:/data'] };
  return JSON.stringify({
    name: 'notes',
    'x-orion': { failover, ...(hasBackups && { backup: { to: 'nas' } }) },
    services: hasDatabase ? { web: { ...web, depends_on: ['db'] }, db } : { web },
    volumes: hasDatabase ? { data: {}, db: {} } : { data: {} },
  });
}

/** The same app as a manifest. It also has a job, which writes to its data every minute. */
export function manifestFile(registry: string, file: AppFile): string {
  const { tag, edit, hasBackups, hasDatabase, failover, update } = file;
  const health = { ready: { command: check, everySeconds: 1 } };
  const mounting = (volume: string): object => ({ mounts: [{ volume, target: '/data' }] });
  const web = {
    name: webService,
    image: `${registry}/notes:${tag}`,
    ports: [{ name: 'tcp', target: 8_080, publish: publishedPort }],
    env: { EDIT: String(edit) },
    health,
    update,
    ...mounting(dataVolume),
  };
  const tools = `${registry}/tools:1`;
  const db = {
    name: 'notes-db',
    image: tools,
    ports: [{ name: 'sql', target: 8_080 }],
    health,
    ...mounting('notes-db'),
  };
  const job = {
    name: 'notes-tick',
    image: tools,
    command: ['tick'],
    schedule: '* * * * *',
    ...mounting(dataVolume),
  };
  const settings = { failover, ...(hasBackups && { backup: { to: 'nas' } }) };
  return JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'notes' },
    spec: {
      together: true,
      services: hasDatabase ? [{ ...web, dependsOn: [db.name] }, db] : [web],
      jobs: [job],
      volumes: [{ name: dataVolume, ...settings }, ...(hasDatabase ? [{ name: db.name, ...settings }] : [])],
    },
  });
}
