// Apps as users operate them: the services and jobs of one manifest. Loads without zod.
// An app with `together` also shares a node, which scheduling/app.ts decides.

import { serviceNameOf } from './jobs/jobs.ts';
import type { Metadata } from './metadata.ts';
import type { Job, Service } from './objects.ts';
import { volumeNamesOf } from './services/volumes.ts';

export type AppMember = Service | Job;

export interface AppMembers {
  readonly name: string;
  /** Sorted by name, as are the jobs. */
  readonly services: readonly Service[];
  readonly jobs: readonly Job[];
}

/** The app of a service, job or route. */
export const appNameOf = ({ metadata }: { readonly metadata: Pick<Metadata, 'name' | 'owner'> }): string =>
  metadata.owner ?? metadata.name;

/** Sorted, each once. */
export const appNamesOf = (all: readonly AppMember[]): readonly string[] =>
  [...new Set(all.map(appNameOf))].sort();

/** Undefined if none of `all` belongs to the app. */
export function appNamed(name: string, all: readonly AppMember[]): AppMembers | undefined {
  const members = all
    .filter((one) => appNameOf(one) === name)
    .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  if (members.length === 0) return undefined;
  return {
    name,
    services: members.filter((one) => one.kind === 'Service'),
    jobs: members.filter((one) => one.kind === 'Job'),
  };
}

export const membersOf = ({ services, jobs }: AppMembers): readonly AppMember[] => [...services, ...jobs];

/** As in assignments and logs: the name of a service, or `job/NAME`. */
export const serviceNameOfMember = ({ kind, metadata: { name } }: AppMember): string =>
  kind === 'Job' ? serviceNameOf(name) : name;

/** The names of the volumes that its members mount, sorted, each once. Another app may own or mount them, too. */
export const volumesOfApp = (app: AppMembers): readonly string[] =>
  [...new Set(membersOf(app).flatMap(({ spec }) => volumeNamesOf(spec)))].sort();
