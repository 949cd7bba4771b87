// Writes the Compose files of an app that leaves the cluster.
//
// compose.yaml is the user's own file if that still gives the services that run, and is otherwise written from them. Either way,
// compose.override.yaml has what changes without an edit of the file: images, the values of variables, and where the data is.

import { Document, isMap, isScalar, visit } from 'yaml';
import type { ServiceSpec } from '../../model/objects.ts';
import type { KeptProject } from '../kept-project.ts';
import { ownFilesOf } from './own-file.ts';
import { composeServiceOf, conditionOfSpec, privilegedKeys } from './service.ts';

export interface Bind {
  /** Absolute, or relative to the directory. */
  readonly source: string;
  readonly target: string;
  readonly readOnly?: true | undefined;
}

/** A service with what its container has. */
export interface EjectedService {
  readonly name: string;
  readonly spec: ServiceSpec;
  readonly image: string;
  readonly env: Readonly<Record<string, string>>;
  readonly binds: readonly Bind[];
}

interface EjectedApp {
  readonly name: string;
  readonly services: readonly EjectedService[];
  /** The values that its containers have, by the names of their secrets. */
  readonly secrets: ReadonlyMap<string, string>;
  readonly kept: KeptProject | undefined;
}

interface EjectedProject {
  readonly files: Readonly<Record<string, string>>;
  /** Undefined if compose.yaml is the user's own file. */
  readonly whyWritten: string | undefined;
}

export function ejectedProject(app: EjectedApp): EjectedProject {
  const { name, services, kept } = app;
  const titles = new Map(kept?.services.map((one) => [one.name, one.title]));
  const titleOf = (service: string): string => titles.get(service) ?? service;
  const conditions = new Map(services.map((one) => [one.name, conditionOfSpec(one.spec)]));
  const neighbours = { titleOf, conditionOf: (one: string) => conditions.get(one) ?? 'service_started' };
  const serviceOf = ({ name: service, spec }: EjectedService): Readonly<Record<string, unknown>> => {
    // Compose refuses a dependency on a service of another app.
    const dependsOn = spec.dependsOn?.filter((one) => conditions.has(one));
    return { image: spec.image, ...composeServiceOf(service, { ...spec, dependsOn }, neighbours) };
  };
  const projectOf = (write: (service: EjectedService) => object): object => ({
    name,
    services: Object.fromEntries(services.map((one) => [titleOf(one.name), write(one)])),
  });
  const own = ownFilesOf(kept, app);
  if (typeof own === 'string') {
    const files = {
      'compose.yaml': yamlOf(projectOf(serviceOf), false),
      'compose.override.yaml': yamlOf(projectOf(overrideOf), true),
    };
    return { files, whyWritten: own };
  }
  const override = projectOf((one) => {
    const running = serviceOf(one);
    const replaced = Object.fromEntries(privilegedKeys.map((key) => [key, running[key] ?? null]));
    return { ...overrideOf(one), ...replaced, ...removed };
  });
  return { files: { ...own, 'compose.override.yaml': yamlOf(override, true) }, whyWritten: undefined };
}

/** What these keys of the user's file refer to is now an image, a variable or a mount. */
const removed = {
  build: null,
  pull_policy: null,
  env_file: null,
  secrets: null,
  configs: null,
  volumes_from: null,
};

function overrideOf({ spec, image, env, binds }: EjectedService): object {
  const { substitute, tmpfs } = spec.container ?? {};
  const filled = (words: readonly string[] | undefined): readonly string[] | undefined =>
    words?.map((word) =>
      word.replaceAll(/\$\{(\w+)\}/g, (whole, name: string) =>
        substitute?.includes(name) === true ? (env[name] ?? '') : whole,
      ),
    );
  return {
    image,
    ...(substitute && {
      entrypoint: filled(spec.command),
      command: spec.args.length > 0 ? filled(spec.args) : undefined,
    }),
    environment: env,
    volumes: binds.map(({ source, target, readOnly }) => ({
      type: 'bind',
      source,
      target,
      read_only: readOnly,
      // Only a part of a volume may be missing. A missing directory of the node must not become an empty database.
      bind: { create_host_path: source.startsWith('./') },
    })),
    tmpfs: tmpfs ?? null,
  };
}

/** Compose finds no variable in it. `replaces`: the keys of each service replace those of an earlier file, and null removes one. */
function yamlOf(project: object, replaces: boolean): string {
  const document = new Document(project, { aliasDuplicateObjects: false, version: '1.1' });
  visit(document, {
    Scalar(place, node) {
      if (place !== 'key' && typeof node.value === 'string') node.value = node.value.split('$').join('$$');
    },
  });
  const services = document.get('services');
  for (const { value: service } of replaces && isMap(services) ? services.items : []) {
    for (const { value } of isMap(service) ? service.items : []) {
      if (!isScalar(value)) Object.assign(value as object, { tag: '!override' });
      else if (value.value === null) Object.assign(value, { tag: '!reset', value: '' });
    }
  }
  return document.toString({ directives: false, lineWidth: 0 });
}
