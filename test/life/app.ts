// The app `notes`, with which the user lives. It takes numbered writes, and records in its data which versions have run on it.
// real/image.ts has the same program as a shell script.

import { imageVolumeNameOf } from '../../src/model/services/image-volumes.ts';

export const app = 'app/notes';
export const webService = 'notes-web';
export const publishedPort = 3_000;
/** Each image declares it as a VOLUME. */
export const dataPath = '/data';

/** Where its data is: in a named volume, in one with `copies: 0`, only in the VOLUME of its image, or on a share of the NAS. */
export const storages = ['volume', 'uncopied', 'image', 'share'] as const;

export type Storage = (typeof storages)[number];

const namedVolume = 'notes-data';

/** A share has no volume, so none has this name. */
export const dataVolumeOf = (storage: Storage): string =>
  storage === 'image' ? imageVolumeNameOf(webService, dataPath) : namedVolume;

/**
 * What a version does at its first start on some data. `migrates`: earlier versions refuse the data from then on. `damages`: it drops
 * all rows, and serves. `crashes`: it drops them, and exits at each start.
 */
export const conducts = ['good', 'migrates', 'damages', 'crashes'] as const;

export type Conduct = (typeof conducts)[number];

export const dropsRows = (conduct: Conduct): boolean => conduct === 'damages' || conduct === 'crashes';

export interface Version {
  /** Rises with each release. */
  readonly number: number;
  readonly conduct: Conduct;
}

export interface Data {
  /** When a version has found it empty, and set it up. */
  readonly created: number;
  readonly rows: readonly number[];
  /** The versions that have started on it, in order, without immediate repetitions. */
  readonly ran: readonly number[];
  /** The last version that has migrated it. */
  readonly schema: number;
  /** How often the app's job has run on it. */
  readonly ticks: number;
}

export const noData: Data = { created: 0, rows: [], ran: [], schema: 0, ticks: 0 };

/** The response of a running app. */
export interface Page {
  readonly version: number;
  /** The value of its variable `EDIT`. */
  readonly edit: number;
  /** That of its data. */
  readonly created: number;
}

/** The data after a start of `version`, and whether the program then serves. */
export function startOn(data: Data, { number, conduct }: Version): { data: Data; serves: boolean } {
  const isFirst = data.ran.at(-1) !== number;
  const isRefused = data.schema > number;
  return {
    data: {
      ...data,
      created: data.created === 0 ? Date.now() : data.created,
      rows: isFirst && !isRefused && dropsRows(conduct) ? [] : data.rows,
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
  readonly storage: Storage;
  readonly hasBackups: boolean;
  /** A second service, with a volume and a port that only the app can reach. */
  readonly hasDatabase: boolean;
  readonly failover: 'auto' | 'manual' | undefined;
  /** The update policy of its web server. */
  readonly update?: { readonly mode: 'auto' | 'notify'; readonly tags?: string; readonly schedule: string };
}

const check = ['wget', '-qO-', 'http://127.0.0.1:8080/cgi-bin/page'];

/** What the files name in the homelab. */
interface Places {
  /** It has the repositories `notes` and `tools`. */
  readonly registry: string;
  /** The directory in which all machines mount the share. */
  readonly share: string;
}

/** JSON is YAML, too. */
export function composeFile({ registry }: Places, file: AppFile): string {
  const { tag, edit, storage, hasBackups, hasDatabase, failover, update } = file;
  const healthcheck = { test: ['CMD', ...check], interval: '1s' };
  const common = { restart: 'unless-stopped', healthcheck };
  const web = {
    ...common,
    image: `${registry}/notes:${tag}`,
    ports: [`${publishedPort}:8080`],
    environment: { EDIT: String(edit) },
    ...(storage !== 'image' && { volumes: [`data:${dataPath}`] }),
    ...(update && { 'x-orion': { update } }),
  };
  const db = { ...common, image: `${registry}/tools:1`, expose: ['8080'], volumes: ['db:/data'] };
  const nfs = { driver_opts: { type: 'nfs', o: 'addr=nas.example', device: ':/notes' } };
  return JSON.stringify({
    name: 'notes',
    'x-orion': {
      failover,
      ...(hasBackups && { backup: { to: 'nas' } }),
      ...(storage === 'uncopied' && { volumes: { data: { copies: 0 } } }),
    },
    services: hasDatabase ? { web: { ...web, depends_on: ['db'] }, db } : { web },
    volumes: {
      ...(storage !== 'image' && { data: storage === 'share' ? nfs : {} }),
      ...(hasDatabase && { db: {} }),
    },
  });
}

/** The same app as a manifest. With a named volume, it also has a job, which writes to its data every minute. */
export function manifestFile({ registry, share }: Places, file: AppFile): string {
  const { tag, edit, storage, hasBackups, hasDatabase, failover, update } = file;
  const health = { ready: { command: check, everySeconds: 1 } };
  const mounting = (volume: string): object => ({ mounts: [{ volume, target: dataPath }] });
  const isNamed = storage === 'volume' || storage === 'uncopied';
  const web = {
    name: webService,
    image: `${registry}/notes:${tag}`,
    ports: [{ name: 'tcp', target: 8_080, publish: publishedPort }],
    env: { EDIT: String(edit) },
    health,
    update,
    ...(isNamed && mounting(namedVolume)),
    ...(storage === 'share' && { mounts: [{ source: share, target: dataPath, shared: true }] }),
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
    ...mounting(namedVolume),
  };
  const settings = { failover, ...(hasBackups && { backup: { to: 'nas' } }) };
  const own = {
    name: namedVolume,
    ...settings,
    ...(storage === 'uncopied' && { copies: 0, failover: undefined }),
  };
  return JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'notes' },
    spec: {
      together: true,
      services: hasDatabase ? [{ ...web, dependsOn: [db.name] }, db] : [web],
      jobs: isNamed ? [job] : [],
      ...(storage === 'image' && (hasBackups || failover !== undefined) && { imageVolumes: settings }),
      volumes: [...(isNamed ? [own] : []), ...(hasDatabase ? [{ name: db.name, ...settings }] : [])],
    },
  });
}
