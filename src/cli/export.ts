// `orion export NAME…`: services as a manifest that can be applied again.

import { Option } from 'clipanion';
import { manifestText, type Remark } from '../importing/manifest-text.ts';
import { askedIn, documentOf } from '../protocol/manifest.ts';
import type { Route, Service } from '../protocol/objects.ts';
import { briefService, inOrder } from '../protocol/brief-service.ts';
import { hasOwnFiles } from '../protocol/workload-rules.ts';
import { objectsNow } from './observe.ts';
import { ClientCommand } from './orion-command.ts';
import { findServices } from './service-writes.ts';

export class ExportCommand extends ClientCommand {
  static override paths = [['export']];
  static override usage = {
    category: 'Services',
    description: 'Print services as a manifest that can be applied again.',
    details:
      'It has everything that was asked for, with the routes to the services, and without defaults. Files that the cluster keeps are named by their digest.',
    examples: [
      ['What runs, as a file', '$0 export hello > orion.yaml'],
      ['Several in one file', '$0 export web db > orion.yaml'],
    ] as [string, string][],
  };

  names = Option.Rest({ name: 'NAME', required: 1 });

  protected override async run(): Promise<void> {
    const objects = await objectsNow(this.client(), ['Service', 'Route']);
    const services = findServices(this.names, objects.of('Service'));
    const owners = new Set(services.map(ownerOf));
    const texts = [...owners].map((owner) => {
      const own = services.filter((one) => ownerOf(one) === owner);
      const names = new Set(own.map(({ metadata }) => metadata.name));
      const routes = objects
        .of('Route')
        .filter(({ metadata, spec }) => metadata.owner === owner && names.has(spec.service ?? ''));
      const all = objects.of('Service').filter((one) => ownerOf(one) === owner);
      return exported(owner, { services: own, routes, isPart: all.length > own.length });
    });
    this.print(texts.join('---\n'));
  }
}

const ownerOf = ({ metadata }: Service): string => metadata.owner ?? metadata.name;

function exported(
  owner: string,
  {
    services,
    routes,
    isPart,
  }: { readonly services: readonly Service[]; readonly routes: readonly Route[]; readonly isPart: boolean },
): string {
  const written = services.map(({ metadata: { name, labels }, spec }) => {
    const { path, ...service } = inOrder({ name, labels, ...askedIn(spec) });
    const isRoot = path === '/' && hasOwnFiles(service);
    return briefService(inOrder({ ...service, ...(!isRoot && { path }) }));
  });
  const manifest = documentOf({
    owner,
    services: [],
    ...(routes.length > 0 && { routes: routes.map(({ metadata, spec }) => ({ name: metadata.name, spec })) }),
  }) as { readonly spec: object };
  const head = isPart
    ? [`"${owner}" has more services: apply this without --prune, which would delete them.`]
    : [];
  return manifestText(
    { ...manifest, spec: { ...manifest.spec, services: written } },
    { head, remarks: services.flatMap(remarksOf) },
  );
}

function remarksOf({ metadata: { name }, spec }: Service, index: number): readonly Remark[] {
  const path = ['spec', 'services', index];
  const remarks: Remark[] = [];
  if (spec.stopped === true) {
    remarks.push({ path, text: `It is stopped, which no manifest says: orion start ${name}` });
  }
  if (spec.source !== undefined) {
    const { git } = spec.source;
    const origin = git === undefined ? 'the folder with its files' : `${git.url}#${git.commit}`;
    remarks.push({
      path: [...path, 'source'],
      text: `These files are in the cluster. To send others, write ${origin} here.`,
    });
  }
  return remarks;
}
