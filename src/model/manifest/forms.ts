// Expands the short forms of a manifest into the long form, which the schema validates and the cluster stores.
//
// S1. A short form is accepted only if it is unambiguous. Otherwise the error shows the form to write.
// S2. The long form is never changed, so a manifest written for an older build keeps its meaning.
// S3. All other input, valid or not, is left to the schema.

import type { Issue } from '../../lib/errors.ts';
import type { SourceDocument } from '../documents/document.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import type { ValuePath } from '../documents/yaml-value.ts';
import { routeSpecSchema } from '../network/route-schema.ts';
import { containerSchema } from '../services/container-schema.ts';
import { checkSchema, healthSchema } from '../services/health.ts';
import { hookActionSchema, hooksSchema } from '../services/hooks.ts';
import { modelSchema } from '../services/model-schema.ts';
import { rolloutPolicySchema } from '../services/rollout-schema.ts';
import { scaleSchema } from '../services/scaling.ts';
import { containerForms } from './containers.ts';
import { dockerfileForm } from './dockerfile.ts';
import { type FormTools, hookForms } from './hooks.ts';
import { jobForms } from './jobs.ts';
import { routeForms } from './routes.ts';
import { issueAt } from './rules.ts';
import { sectionsIn } from './sections.ts';
import { splitShellWords } from './shell-words.ts';
import { completed } from './workload-rules.ts';

/** The valid keys of a manifest, by parent. A key with an empty value counts as absent. */
export interface KnownKeys {
  readonly metadata: ReadonlySet<string>;
  readonly service: ReadonlySet<string>;
  readonly job: ReadonlySet<string>;
}

export interface LongForm {
  /** The original document, with the long form as its value. */
  readonly document: SourceDocument;
  /** Issues for ambiguous forms (S1). */
  readonly issues: readonly Issue[];
}

export function longFormOf(document: SourceDocument, known: KnownKeys): LongForm {
  const { value } = document;
  if (!isRaw(value)) return { document, issues: [] };
  const forms = new Forms(document, known);
  const long = forms.manifest(value);
  const lineOf: SourceDocument['lineOf'] = (path) => document.lineOf(forms.placeOf(path));
  return { document: { ...document, value: long, lineOf }, issues: forms.issues };
}

class Forms {
  readonly issues: Issue[] = [];
  readonly #document: SourceDocument;
  readonly #known: KnownKeys;
  /** The paths of variables written as list items, by service and then by name. */
  readonly #listed = new Map<string, ValuePath>();

  constructor(document: SourceDocument, known: KnownKeys) {
    this.#document = document;
    this.#known = known;
  }

  /** Maps a `path` of the long form to its path in the original text. */
  placeOf(path: ValuePath): ValuePath {
    const [spec, services, index, env, name] = path;
    if (path.length !== 5 || env !== 'env') return path;
    return this.#listed.get([spec, services, index, env, name].join('\0')) ?? path;
  }

  manifest(value: Raw): Raw {
    const { metadata, spec } = value;
    const long: Record<string, unknown> = { ...value };
    if (isRaw(metadata)) {
      long['metadata'] = this.#fields(this.#filled(metadata, this.#known.metadata), ['metadata'], {
        name: this.#text,
        description: this.#text,
      });
    }
    if (!isRaw(spec)) return long;
    const path = ['spec', 'services'];
    if (isRaw(spec['services'])) {
      const [name = 'web'] = Object.keys(spec['services']);
      this.#refuse(path, `must be a list: write each service as - name: ${name}`);
    }
    const { services, routes, jobs, volumes } = spec;
    if (isRaw(jobs))
      this.#refuse(
        ['spec', 'jobs'],
        `must be a list: write each job as - name: ${Object.keys(jobs)[0] ?? 'backup'}`,
      );
    return {
      ...long,
      spec: {
        ...this.#filled(spec, new Set(['together', 'routes', 'jobs'])),
        ...((jobs ?? routes ?? sectionsIn(spec)) !== undefined && {
          services: services ?? [],
        }),
        ...(Array.isArray(jobs) && {
          jobs: jobs.map((job: unknown, index) => this.#job(job, ['spec', 'jobs', index])),
        }),
        ...(Array.isArray(services) && {
          services: services.map((service: unknown, index) => this.#service(service, [...path, index])),
        }),
        ...(Array.isArray(routes) && { routes: this.#each(routes, ['spec', 'routes'], this.#routes) }),
        ...(Array.isArray(volumes) && {
          volumes: this.#each(volumes, ['spec', 'volumes'], { copies: whole }),
        }),
      },
    };
  }

  #job(given: unknown, path: ValuePath): unknown {
    const job = this.#service(given, path);
    return isRaw(job) ? this.#fields(this.#filled(job, this.#known.job), path, jobForms(this.#tools)) : job;
  }

  #service(given: unknown, path: ValuePath): unknown {
    if (!isRaw(given)) return given;
    this.#refuseHome(given, path);
    return this.#fields(completed(this.#filled(given, this.#known.service)), path, {
      name: this.#text,
      path: this.#text,
      source: (source, at) => (typeof source === 'object' ? source : this.#text(source, at)),
      runtimeVersion: this.#text,
      image: this.#text,
      dockerfile: dockerfileForm(this.#tools),
      ...this.#containers,
      entry: this.#text,
      command: this.#words,
      args: this.#arguments,
      replicas: whole,
      priority: whole,
      ports: this.#ports,
      env: this.#pairs,
      envFile: (file, at) => (Array.isArray(file) ? file : this.#text(file, at)),
      labels: this.#pairs,
      mounts: (mounts, at) =>
        this.#each(mounts, at, {
          volume: this.#text,
          subPath: this.#text,
          files: this.#text,
          exclude: (paths, place) => (Array.isArray(paths) ? this.#words(paths, place) : paths),
        }),
      files: (files, at) =>
        this.#each(files, at, {
          setting: this.#text,
          secret: this.#text,
          path: this.#text,
          name: this.#text,
          sha256: this.#text,
          from: this.#text,
        }),
      resources: (resources, at) =>
        this.#object(resources, at, {
          cpu: cores,
          limits: (most, place) => this.#object(most, place, { cpu: cores }),
        }),
      placement: (placement, at) => this.#object(placement, at, { labels: this.#pairs }),
      stop: (stop, at) => this.#object(stop, at, { signal: signalName, graceSeconds: whole }),
      dependsOn: this.#names,
      restartWith: this.#names,
      health: (health, at) =>
        this.#object(health, at, { ready: this.#check, live: this.#check, startSeconds: whole }),
      rollout: (rollout, at) =>
        this.#object(rollout, at, {
          surge: whole,
          unavailable: whole,
          healthySeconds: whole,
          drainSeconds: whole,
          deadlineSeconds: whole,
          canary: (canary, place) => this.#object(canary, place, { replicas: whole, seconds: whole }),
        }),
      model: this.#model,
      hooks: (hooks, at) => this.#object(hooks, at, this.#hooks),
    });
  }

  readonly #model = (model: unknown, at: ValuePath): unknown => {
    if (typeof model === 'string') this.#refuse(at, `write { names: [${model}] }`);
    return this.#object(model, at, {
      names: (names, place) => this.#words(typeof names === 'string' ? [names] : names, place),
      slots: whole,
      fallback: this.#text,
      secret: this.#text,
    });
  };

  readonly #check = (check: unknown, path: ValuePath): unknown =>
    this.#object(check, path, {
      http: this.#text,
      tcp: this.#text,
      command: this.#words,
      message: this.#text,
      port: whole,
      headers: this.#pairs,
      everySeconds: whole,
      timeoutSeconds: whole,
      failures: whole,
      successes: whole,
    });

  /** Converts each of `fields` in `object` with its function, and leaves the others unchanged. */
  #fields(object: Raw, path: ValuePath, fields: Readonly<Record<string, Form>>): Raw {
    return Object.fromEntries(
      Object.entries(object).map(([key, value]) => {
        const form = Object.hasOwn(fields, key) ? fields[key] : undefined;
        return [key, form === undefined ? value : form(value, [...path, key])];
      }),
    );
  }

  /** Drops keys with empty values. Unknown keys are kept, so that they are reported. */
  #filled(object: Raw, known: ReadonlySet<string>): Raw {
    return Object.fromEntries(
      Object.entries(object).filter(([key, value]) => value !== null || !known.has(key)),
    );
  }

  #object(given: unknown, path: ValuePath, fields: Readonly<Record<string, Form>>): unknown {
    if (!isRaw(given)) return given;
    return this.#fields(this.#filled(given, nestedKeys), path, fields);
  }

  #each(given: unknown, path: ValuePath, fields: Readonly<Record<string, Form>>): unknown {
    return Array.isArray(given) ? given.map((item, at) => this.#object(item, [...path, at], fields)) : given;
  }

  /**
   * Where a string is expected, `1.10`, `007` and `true` are taken as written. JSON values are formatted as
   * in JavaScript.
   */
  readonly #text = (value: unknown, path: ValuePath): unknown => {
    if (typeof value !== 'number' && typeof value !== 'boolean') return value;
    return this.#document.writtenAt(path) ?? String(value);
  };

  readonly #names = (value: unknown, path: ValuePath): unknown =>
    Array.isArray(value) || value === undefined ? value : [this.#text(value, path)];

  readonly #words = (value: unknown, path: ValuePath): unknown => {
    if (!Array.isArray(value)) return this.#text(value, path);
    return value.map((given: unknown, at) => {
      const word = this.#text(given, [...path, at]);
      if (typeof word !== 'string') this.#refuse([...path, at], 'must be a string: write it in quotes');
      return word;
    });
  };

  readonly #arguments = (value: unknown, path: ValuePath): unknown => {
    if (typeof value !== 'string') return this.#words(value, path);
    const split = splitShellWords(value);
    const words = split.kind === 'words' ? split.words : [value];
    this.#refuse(path, `must be a list: write args: ${JSON.stringify(words)}`);
    return value;
  };

  /** `8080` is short for a port with that number. The first such port is named `http`. */
  readonly #ports = (value: unknown, path: ValuePath): unknown => {
    if (isRaw(value)) {
      const [[name, port] = ['http', 8080]] = Object.entries(value);
      const one = 'name' in value || 'port' in value ? value : { name, port };
      const { name: its = 'http', port: number } = one;
      const fixed = typeof number === 'number' ? `, port: ${number}` : '';
      this.#refuse(path, `must be a list: write - { name: ${String(its)}${fixed} }`);
      return value;
    }
    if (value === undefined) return value;
    return (Array.isArray(value) ? value : [value]).map((port: unknown, at) => {
      const place = Array.isArray(value) ? [...path, at] : path;
      const given = this.#object(port, place, {
        name: this.#text,
        port: whole,
        publish: whole,
        target: whole,
      });
      const number = whole(isRaw(given) ? (given['port'] ?? given['publish']) : given);
      if (typeof number === 'number') {
        const name = at === 0 ? 'http' : `port-${number}`;
        return isRaw(given) ? Object.assign({ name }, given) : { name, port: number };
      }
      if (typeof given === 'string') this.#refuse(place, portHint(given));
      return given;
    });
  };

  /** Variables or labels: a map, or a list of `KEY=value` or of maps. */
  readonly #pairs = (value: unknown, path: ValuePath): unknown => {
    if (isRaw(value)) {
      return Object.fromEntries(
        Object.entries(value).map(([key, one]) => [key, this.#text(one, [...path, key])]),
      );
    }
    if (!Array.isArray(value)) return value;
    const pairs = new Map<string, unknown>();
    for (const [at, item] of value.entries()) {
      const place = [...path, at];
      for (const [key, one] of this.#listedPairs(item, place)) {
        if (pairs.has(key)) this.#refuse(place, `${key} stands twice`);
        pairs.set(key, one);
        this.#listed.set([...path, key].join('\0'), place);
      }
    }
    return Object.fromEntries(pairs);
  };

  #listedPairs(item: unknown, place: ValuePath): readonly (readonly [string, unknown])[] {
    if (isRaw(item)) {
      const { name, value } = item;
      if (typeof name !== 'string' || Object.keys(item).length !== 2 || !('value' in item)) {
        return Object.entries(item).map(([key, one]) => [key, this.#text(one, [...place, key])]);
      }
      this.#refuse(place, `write ${name}: ${JSON.stringify(value)}`); // S1: two variables, or one in Kubernetes style
      return [];
    }
    const [, key, value] = typeof item === 'string' ? (/^([^=]+)=([^]*)$/.exec(item) ?? []) : [];
    if (key === undefined || value === undefined) {
      const name = typeof item === 'string' && /^\w+$/.test(item) ? item : 'KEY';
      this.#refuse(place, `write ${name}: VALUE; nothing is taken from the environment of a shell`);
      return [];
    }
    if (/^(["'])[^]*\1$/.test(value)) {
      this.#refuse(place, `the quotes would be part of the value: write ${key}: ${value}`);
      return [];
    }
    return [[key, value]];
  }

  /**
   * Refuses paths that only a shell would expand: the service would look for a directory with that literal
   * name.
   */
  #refuseHome(service: Raw, path: ValuePath): void {
    const refuse = (value: unknown, place: ValuePath): void => {
      const written = value === null ? this.#document.writtenAt(place) : value;
      if (typeof written !== 'string') return;
      const start = /^(?:~[^/]*(?=\/)|~$|\$\{?[A-Za-z_]\w*\}?(?=\/|$))/.exec(written)?.[0];
      if (start !== undefined) this.#refuse(place, `${start} is not resolved: write the absolute path`);
      else if (/^[A-Za-z]:[\\/]/.test(written)) this.#refuse(place, 'a node has no drives: write /...');
    };
    refuse(service['path'], [...path, 'path']);
    refuse(service['entry'], [...path, 'entry']);
    const { files } = service;
    for (const [at, file] of (Array.isArray(files) ? files : []).entries()) {
      if (isRaw(file)) refuse(file['path'], [...path, 'files', at, 'path']);
    }
  }

  /** Must be declared after the forms that it uses. */
  readonly #tools: FormTools = {
    text: this.#text,
    words: this.#words,
    pairs: this.#pairs,
    whole,
    object: (given, path, fields) => this.#object(given, path, fields),
    refuse: (path, message) => this.#refuse(path, message),
  };

  readonly #containers = containerForms(this.#tools);
  readonly #hooks = hookForms(this.#tools);
  readonly #routes = routeForms(this.#tools);

  #refuse(path: ValuePath, message: string): void {
    this.issues.push(issueAt(this.#document, path, message));
  }
}

type Form = (value: unknown, path: ValuePath) => unknown;

/** Keys of the objects nested in a service. */
const nestedKeys: ReadonlySet<string> = new Set([
  'name',
  'port',
  'publish',
  'count',
  'protocol',
  'proxyProtocol',
  'address',
  'target',
  'setting',
  'secret',
  'path',
  'cpu',
  'memory',
  'gpuMemory',
  'limits',
  'labels',
  'strategy',
  'signal',
  'graceSeconds',
  ...Object.keys(containerSchema.shape),
  ...Object.keys(healthSchema.shape),
  ...Object.keys(checkSchema.shape),
  ...Object.keys(rolloutPolicySchema.shape),
  ...Object.keys(hooksSchema.shape),
  ...Object.keys(scaleSchema.shape),
  ...Object.keys(modelSchema.shape),
  ...Object.keys(hookActionSchema.shape),
  ...Object.keys(routeSpecSchema.shape),
]);

/** Accepts a quoted number. */
function whole(value: unknown): unknown {
  return typeof value === 'string' && /^\d{1,9}$/.test(value) ? Number(value) : value;
}

/** `500m` is half a core, as in Kubernetes. */
function cores(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  const [, number, milli] = /^(\d{1,9}(?:\.\d{1,9})?)(m?)$/.exec(value.trim()) ?? [];
  if (number === undefined) return value;
  return milli === 'm' ? Number(number) / 1_000 : Number(number);
}

/** `TERM` is SIGTERM. */
function signalName(value: unknown): unknown {
  const [, name] = typeof value === 'string' ? (/^(?:SIG)?([A-Z]+\d?)$/i.exec(value) ?? []) : [];
  return name === undefined ? value : `SIG${name.toUpperCase()}`;
}

/** `8080:80` is how Compose publishes port 80 of a program. */
function portHint(written: string): string {
  const [inner = '', outer = ''] = written
    .replace(/\/\w+$/, '')
    .split(':')
    .toReversed();
  if (!/^\d+$/.test(inner))
    return 'write the number of a port, or { name: http } for one that the agent chooses';
  if (!/^\d+$/.test(outer)) return `write ${inner}`;
  return `write ${outer === inner ? '' : `{ port: ${inner}, publish: ${outer} }, or `}{ publish: ${outer} } if the program reads PORT`;
}
