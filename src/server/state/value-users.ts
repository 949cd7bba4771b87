// The objects that depend on each secret, setting and kept Compose file, for the rules that ask about many of them (P5 of privileged.ts).

import { appNameOf } from '../../model/apps.ts';
import type { Job, Service } from '../../model/objects.ts';
import { pastedFormName } from '../../model/pasted-form.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import { settingsOf } from '../../model/services/references.ts';
import { isGood } from '../../model/services/revert.ts';
import type { ObjectRow } from './row.ts';
import type { Rows } from './rows.ts';
import { secretUsersIn, secretUsesOf } from './secret-users.ts';

type Lookup<Row> = (name: string) => readonly Row[];

export interface ValueUsers {
  /** Jobs, and then services, each by name. */
  readonly programs: Readonly<Record<'Setting' | 'Secret', Lookup<Job | Service>>>;
  /** Objects of all kinds, in the order of {@link secretUsersIn}. */
  readonly ofSecret: Lookup<ObjectRow>;
  /** The services of the app whose Compose file is in this setting. */
  readonly ofKeptFile: Lookup<Service>;
}

/** Each lookup reads `rows` once, at its first use. */
export const valueUsersIn = (rows: Rows): ValueUsers => ({
  programs: {
    Setting: lookupOf(() => programsBy(rows, settingsOfJob, settingsOf)),
    Secret: lookupOf(() => programsBy(rows, secretsOfJob, secretsOf)),
  },
  ofSecret: lookupOf(() =>
    secretUsersIn(rows, () => true).map(({ row, use }) => [row, [use.secret]] as const),
  ),
  ofKeptFile: lookupOf(() =>
    rows.all('service').map((one) => [one, [pastedFormName(appNameOf(one))]] as const),
  ),
});

/** Rows, each with the names under which it is found. */
type Listing<Row> = readonly (readonly [Row, readonly string[]])[];

function lookupOf<Row>(list: () => Listing<Row>): Lookup<Row> {
  let index: ReadonlyMap<string, readonly Row[]> | undefined;
  return (name) => (index ??= indexOf(list())).get(name) ?? [];
}

function indexOf<Row>(listing: Listing<Row>): ReadonlyMap<string, readonly Row[]> {
  const index = new Map<string, Row[]>();
  for (const [row, names] of listing)
    for (const name of new Set(names)) {
      const found = index.get(name) ?? [];
      found.push(row);
      index.set(name, found);
    }
  return index;
}

const secretsOfJob = (job: Job): readonly string[] => secretUsesOf(job).map(({ secret }) => secret);

/** The secret of a webhook may be a setting. */
const settingsOfJob = (job: Job): readonly string[] => [
  ...secretUsesOf(job).flatMap(({ secret, purpose }) => (purpose === 'webhook' ? secret : [])),
  ...settingsOf(job.spec),
];

function programsBy(
  rows: Rows,
  namesOfJob: (job: Job) => readonly string[],
  namesOfSpec: (spec: Service['spec']) => Iterable<string>,
): Listing<Job | Service> {
  // The last complete revision may start again without a request (P3 of privileged.ts).
  const namesOfService = ({ metadata, spec }: Service): readonly string[] => [
    ...namesOfSpec(spec),
    ...namesOfSpec(rows.revisionsOf(metadata.name).findLast(isGood)?.spec ?? spec),
  ];
  return [
    ...rows.all('job').map((job) => [job, namesOfJob(job)] as const),
    ...rows.all('service').map((service) => [service, namesOfService(service)] as const),
  ];
}
