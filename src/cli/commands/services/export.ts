// `orion export NAME…`: services and jobs as a manifest that can be applied again.

import { Option } from 'clipanion';
import { isDeepStrictEqual } from 'node:util';
import type { Alert } from '../../../features/alerts/schema.ts';
import { manifestText, type Remark } from '../../../importing/manifest-text.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { hasRule } from '../../../model/alerts/incident.ts';
import { collectionOf } from '../../../model/kinds.ts';
import { briefService, inOrder } from '../../../model/manifest/brief-service.ts';
import { askedIn, askedInJob, documentOf, togetherFor } from '../../../model/manifest/manifest.ts';
import { hasOwnFiles } from '../../../model/manifest/workload-rules.ts';
import { fileMatcher } from '../../../model/network/route-files.ts';
import type { Channel, Job, Route, Secret, Service, Volume } from '../../../model/objects.ts';
import { exactSize } from '../../../model/quantity.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import {
  imageSettingsOf,
  imageVolumesFor,
  withoutImageMounts,
} from '../../../model/services/image-volumes.ts';
import { mountsVolume } from '../../../model/services/volumes.ts';
import { settingsOf } from '../../../model/volumes/policy.ts';
import { hiddenText } from '../../../protocol/api/hidden.ts';
import { appNameIn, orApp, readApp } from '../../apps.ts';
import { listItems } from '../../connection/endpoints.ts';
import { nameOfKind, parseName } from '../../kinds.ts';
import { ClientCommand } from '../../orion-command.ts';
import { type Objects, objectsNow } from '../inspect/observe.ts';
import { ownerOf } from './start-owner.ts';

export class ExportCommand extends ClientCommand {
  static override paths = [['export']];
  static override usage = {
    category: 'Apps',
    description: 'Print apps, services, jobs and routes as a manifest that can be applied again.',
    details:
      'The manifest includes the routes of their file, their volumes and generated secrets without the contents, and omits default values. Files stored in the cluster are referenced by digest.',
    examples: [
      ['Export a service', '$0 export hello > orion.yaml'],
      ['Export an app', '$0 export app/photos > orion.yaml'],
      ['Print the Compose file that an app was started with', '$0 export app/photos --compose'],
      ['Export several services and jobs to one file', '$0 export web db job/backup > orion.yaml'],
      ['Export a route that has no service', '$0 export route/nas-example-org'],
    ] as [string, string][],
  };

  names = Option.Rest({ name: 'NAME', required: 1 });
  compose = Option.Boolean('--compose', false, {
    description: 'Print the Compose file of an app instead; `orion start` takes the app over with it',
  });

  protected override async run(): Promise<void> {
    if (this.compose) return this.#printCompose();
    const objects = await objectsNow(this.client(), ['Service', 'Route', 'Job']);
    const named = await this.#named(objects);
    const chosen = named.filter((one) => one.kind !== 'Route');
    const hasVolumes = chosen.some(({ spec }) => spec.volumes !== undefined);
    const volumes = hasVolumes ? (await this.client().listAll('volumes')).items : [];
    const secrets = await this.#secretsOf(chosen);
    const alerts = (await listItems(this.client(), 'alerts')).filter(hasRule);
    const channels = await listItems(this.client(), 'channels');
    const texts = [...new Set(named.map(ownerOf))].map((owner) =>
      exported(owner, named, { objects, volumes, secrets, alerts, channels }),
    );
    // Applying it would set each value to that text.
    if (texts.some((text) => text.includes(hiddenText)))
      throw new OrionError(
        'FORBIDDEN',
        'The manifest has variables or commands, which need the role developer or admin.',
      );
    this.print(texts.join('---\n'));
  }

  async #printCompose(): Promise<void> {
    const [word = '', ...others] = this.names;
    if (others.length > 0) throw new OrionError('USAGE', '--compose takes one app, such as app/photos');
    const { name } = await readApp(this.client(), appNameIn(word) ?? word);
    const { readProject } = await import('./kept-compose.ts');
    const { projectText } = await import('../../../importing/kept-project.ts');
    const project = await readProject(this.client(), name);
    if (project !== undefined) return this.print(projectText(project));
    throw new OrionError(
      'NOT_FOUND',
      `The cluster keeps no Compose file of app/${name}: \`orion start\` with its file stores one.`,
    );
  }

  /** The named objects, each once. An app expands to its services, jobs and routes. */
  async #named(objects: Objects): Promise<readonly Exportable[]> {
    const named: Exportable[] = [];
    for (const text of this.names) {
      const found = await orApp<readonly Exportable[]>(
        this.client(),
        { text, kinds: ['Service', 'Job'] },
        async () => [objectNamed(text, objects)],
        async ({ name }) =>
          [...objects.of('Service'), ...objects.of('Job'), ...objects.of('Route')].filter(
            (one) => ownerOf(one) === name,
          ),
      );
      named.push(...found);
    }
    return [...new Set(named)];
  }

  /** None for a role that may not list them. */
  async #secretsOf(chosen: readonly Workload[]): Promise<readonly Secret[]> {
    if (chosen.every(({ spec }) => secretsOf(spec).size === 0)) return [];
    try {
      return (await this.client().listAll('secrets')).items;
    } catch (error) {
      if (!isOrionError(error, 'FORBIDDEN')) throw error;
      this.say('warning: spec.secrets is left out, because only the role developer may list secrets');
      return [];
    }
  }
}

type Workload = Service | Job;
type Exportable = Workload | Route;

/** A name without a kind means a service, or else a job. Throws `USAGE` or `NOT_FOUND`. */
function objectNamed(text: string, objects: Objects): Exportable {
  const kind = (['Job', 'Route'] as const).find((one) => nameOfKind(one, text) !== undefined) ?? 'Service';
  const name = parseName(kind, text);
  const found = objects.get(kind, name) ?? objects.get('Job', text);
  if (found !== undefined) return found;
  throw new OrionError('NOT_FOUND', `There is no ${kind.toLowerCase()} "${name}".`);
}

interface Known {
  readonly objects: Objects;
  readonly volumes: readonly Volume[];
  readonly secrets: readonly Secret[];
  readonly alerts: readonly Alert[];
  readonly channels: readonly Channel[];
}

/** The volumes and the generated secrets that the `workloads` of `owner` use, and all its alert rules and channels. */
function sectionsOf(owner: string, workloads: readonly Workload[], known: Known): object {
  const entryOf = ({ metadata, spec }: Known['volumes'][number]): object =>
    metadata.owner === owner
      ? {
          name: metadata.name,
          ...settingsOf(spec),
          ...(spec.size !== undefined && { size: exactSize(spec.size) }),
        }
      : { name: metadata.name, external: true };
  const ofImages = imageVolumesFor(workloads);
  // The volume for a VOLUME of an image is listed only if it has settings of its own.
  const isListed = ({ metadata, spec: settings }: Volume): boolean =>
    workloads.some(({ spec }) =>
      mountsVolume(
        isDeepStrictEqual(settingsOf(settings), imageSettingsOf(ofImages)) ? withoutImageMounts(spec) : spec,
        metadata.name,
      ),
    );
  const volumes = known.volumes.filter(isListed).map(entryOf);
  const secrets = known.secrets.flatMap(({ metadata: { name }, spec: { generated } }) =>
    generated !== undefined && workloads.some(({ spec }) => secretsOf(spec).has(name))
      ? { name, ...generated }
      : [],
  );
  const owned = (rows: readonly (Alert | Channel)[]): readonly object[] =>
    rows.flatMap(({ metadata, spec }) => (metadata.owner === owner ? { name: metadata.name, ...spec } : []));
  const [alerts, channels] = [owned(known.alerts), owned(known.channels)];
  return {
    ...(!isDeepStrictEqual(ofImages.imageVolumes, {}) && ofImages),
    ...(volumes.length > 0 && { volumes }),
    ...(secrets.length > 0 && { secrets }),
    ...(alerts.length > 0 && { alerts }),
    ...(channels.length > 0 && { channels }),
  };
}

function exported(owner: string, chosen: readonly Exportable[], known: Known): string {
  const { objects } = known;
  const isOwn = (one: Exportable): boolean => ownerOf(one) === owner;
  const services = chosen.filter((one) => one.kind === 'Service').filter(isOwn);
  const jobs = chosen.filter((one) => one.kind === 'Job').filter(isOwn);
  // Applying the manifest would delete the other routes of the same file.
  const isOfFile = fileMatcher([...services, ...jobs].map(({ metadata }) => metadata));
  const routes = objects
    .of('Route')
    .filter(isOwn)
    .filter(
      (route) =>
        chosen.includes(route) ||
        isOfFile(route) ||
        services.some((one) => one.metadata.name === route.spec.service),
    );
  const manifest = documentOf({
    owner,
    services: [],
    routes: routes.map(({ metadata, spec }) => ({ name: metadata.name, spec })),
  }) as {
    readonly spec: { readonly routes: object[] };
  };
  const spec = {
    ...togetherFor([...services, ...jobs]),
    ...(services.length > 0 && { services: services.map(written) }),
    ...(routes.length > 0 && { routes: manifest.spec.routes }),
    ...(jobs.length > 0 && { jobs: jobs.map(written) }),
    ...sectionsOf(owner, [...services, ...jobs], known),
  };
  const included = new Set([...chosen, ...routes]);
  const more = (['Service', 'Job', 'Route'] as const)
    .filter((kind) => objects.of(kind).some((one) => isOwn(one) && !included.has(one)))
    .map(collectionOf)
    .join(' and ');
  const head =
    more === '' ? [] : [`"${owner}" has more ${more}: apply this without --prune, which would delete them.`];
  return manifestText(
    { ...manifest, spec },
    { head, remarks: [...services.flatMap(remarksOf), ...jobs.flatMap(remarksOf)] },
  );
}

function written({ kind, metadata: { name, labels }, spec }: Workload): object {
  const { path, ...fields } = inOrder({
    name,
    labels,
    ...(kind === 'Job' ? askedInJob(spec) : askedIn(spec)),
  });
  const isRoot = path === '/' && hasOwnFiles(fields);
  return briefService(inOrder({ ...fields, ...(!isRoot && { path }) }));
}

function remarksOf({ kind, metadata: { name }, spec }: Workload, index: number): readonly Remark[] {
  const path = ['spec', collectionOf(kind), index];
  const remarks: Remark[] = [];
  if (kind === 'Service' && spec.stopped === true) {
    remarks.push({ path, text: `It is stopped, which a manifest cannot express: orion start ${name}` });
  }
  if (spec.source !== undefined) {
    const { git } = spec.source;
    const origin = git === undefined ? 'the directory with its files' : `${git.url}#${git.commit}`;
    remarks.push({
      path: [...path, 'source'],
      text: `These files are in the cluster. To send others, write ${origin} here.`,
    });
  }
  if (spec.mountedFiles !== undefined) {
    remarks.push({
      path: [...path, 'mounts'],
      text: 'The mounted files are in the cluster. To send others, write their local path as files.',
    });
  }
  return remarks;
}
