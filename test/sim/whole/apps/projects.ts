// What the user of apps deploys. The real importer converts the Compose files, so the apps have its defaults.
//
// `shop` is a database on a volume, a migration step, and an API that waits for both. `blog` is a step and a web server, without data.
// `site` is no app, but one service from a manifest, which fails over early.

import type { Cluster } from '../../../../src/importing/compose/translate/app.ts';
import { documentOfDraft } from '../../../../src/importing/draft.ts';
import { pastedCompose } from '../../../../src/importing/form/pasted.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import type { CommandBody } from '../../../../src/model/command.ts';
import { parseManifests } from '../../../../src/model/manifest/manifest.ts';
import type { ServiceSpec } from '../../../../src/model/objects.ts';
import type { Version } from '../workload.ts';

const projectNames = ['shop', 'blog', 'site'] as const;
type ProjectName = (typeof projectNames)[number];

type Part = 'db' | 'migrate' | 'web';

export interface Server {
  readonly name: string;
  readonly image: string;
}

/** Longer than a pull and a slow start. */
const deadlineSeconds = 13;

const cluster: Cluster = {
  isSecure: false,
  settings: new Set(),
  volumes: new Set(),
  mountSources: new Set(),
  localNodes: { kind: 'none' },
  data: { keepsQuorum: true, services: [], volumes: [] },
};

/** At least one. */
export function drawProjects(prng: Prng): readonly Project[] {
  const certain = prng.int({ from: 0, to: projectNames.length });
  return projectNames
    .filter((_, at) => at === certain || prng.chance(0.4))
    .map((name) => new Project(name, prng));
}

export class Project {
  readonly name: ProjectName;
  readonly isApp: boolean;
  readonly hasData: boolean;
  /** The service that serves clients, which may have several replicas. */
  readonly web: string;
  /** Its volume fails over automatically. */
  readonly failsOver: boolean;
  readonly #startsFirst: boolean;
  readonly #replicas: number;
  readonly #rollout: ServiceSpec['rollout'];
  /** Each as the version and a number that no other one has. */
  readonly #commands = new Map<Part, readonly [Version, string]>();
  #changes = 0;

  constructor(name: ProjectName, prng: Prng) {
    this.name = name;
    this.isApp = name !== 'site';
    this.hasData = name === 'shop';
    this.web = this.isApp ? `${name}-web` : name;
    this.failsOver = prng.chance(0.6) && this.hasData;
    this.#startsFirst = prng.chance(0.5);
    this.#replicas = prng.chance(0.7) ? 1 : 2;
    const onFailure = prng.chance(0.6) ? 'stop' : 'revert';
    const healthySeconds = prng.int({ from: 0, to: 3 });
    // The default differs from `revert` only where there is data.
    const isDefault = this.hasData && healthySeconds % 2 === 0;
    this.#rollout = { deadlineSeconds, healthySeconds, ...(!isDefault && { onFailure }) };
    this.change('db', 'good');
    this.change('migrate', 'good');
    this.change('web', prng.chance(0.6) ? 'slow' : 'good');
  }

  /** The latest image of each service that keeps running. */
  get servers(): readonly Server[] {
    const web = { name: this.web, image: this.#container('web').image };
    return this.hasData ? [{ name: `${this.name}-db`, image: this.#container('db').image }, web] : [web];
  }

  change(part: Part, version: Version): void {
    this.#changes += 1;
    this.#commands.set(part, [version, `v${this.#changes}`]);
  }

  applying(): CommandBody {
    const document = this.isApp ? this.#imported() : this.#manifest();
    const manifests = parseManifests(JSON.stringify(document), 'json');
    for (const { spec } of manifests.flatMap(({ services }) => services))
      if (spec.restart !== 'never') Object.assign(spec, { rollout: { ...spec.rollout, ...this.#rollout } });
    return { kind: 'manifest.apply', manifests, prune: false };
  }

  #container(part: Part): { readonly image: string; readonly command: readonly string[] } {
    const command = this.#commands.get(part) ?? [];
    return { image: `${this.name}-${part}:${command.join('-')}`, command };
  }

  #imported(): object {
    const server = { restart: 'unless-stopped', healthcheck: { test: ['CMD', 'check'] } };
    const { hasData } = this;
    const onDb = hasData ? { db: { condition: 'service_healthy', restart: true } } : {};
    const services = {
      ...(hasData && { db: { ...this.#container('db'), ...server, volumes: ['data:/data'] } }),
      migrate: { ...this.#container('migrate'), depends_on: hasData ? ['db'] : [] },
      web: {
        ...this.#container('web'),
        ...server,
        depends_on: { ...onDb, migrate: { condition: 'service_completed_successfully' } },
        deploy: {
          replicas: this.#replicas,
          ...(this.#startsFirst && { update_config: { order: 'start-first' } }),
        },
      },
    };
    const failover = this.failsOver && { failover: { afterSeconds: 10, maxAgeSeconds: 900 } };
    const data = hasData && { volumes: { data: {} }, 'x-orion': { copies: 1, everySeconds: 2, ...failover } };
    const text = JSON.stringify({ services, ...data });
    return documentOfDraft(pastedCompose(text, { name: this.name }, cluster));
  }

  #manifest(): object {
    const { image, command: args } = this.#container('web');
    const service = {
      name: this.name,
      image,
      args,
      replicas: this.#replicas,
      health: { ready: { command: ['check'] } },
      ...(!this.#startsFirst && { rollout: { strategy: 'recreate' } }),
    };
    return {
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name: this.name },
      spec: { services: [service] },
    };
  }
}
