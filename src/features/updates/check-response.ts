// Serves a check that a user requests: decides which services it concerns, and describes what their registries have.

import { OrionError } from '../../lib/errors.ts';
import { type AppMembers, appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { listHigherVersions } from '../../model/services/higher-versions.ts';
import { compareVersions, parseTag } from '../../model/services/tag-forms.ts';
import { listUpdates } from '../../model/services/updates.ts';
import { noSuchTag } from '../../protocol/agent/updates.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { type Rows, rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import type { CheckResult, RegistryChecks } from './checks.ts';
import type { CheckBody, Checked, Finding } from './schema.ts';
import { appIn, rollbackGaps, whyNotUpdatable } from './state/facts.ts';
import {
  haveOnePublisher,
  imageOf,
  isDatabase,
  leftBehind,
  tagInGroup,
  tagOf,
  type VersionGroup,
  versionGroupOf,
  versionGroups,
  versionIn,
} from './state/shared-versions.ts';
import { isWatched } from './watch.ts';

interface Parts {
  readonly view: View;
  readonly checks: Pick<RegistryChecks, 'check' | 'lookUp'>;
  readonly term: number;
}

export function appNamedIn(view: View, name: string): AppMembers {
  const app = appIn(rowsOf(view), name);
  if (app === undefined) throw new OrionError('NOT_FOUND', renderReason(['no-such-app', name]));
  return app;
}

export async function checkOnRequest(parts: Parts, { to, ...subject }: CheckBody): Promise<Checked> {
  const { view, checks, term } = parts;
  const rows = rowsOf(view);
  const check = async (services: readonly Service[]): Promise<Checked> =>
    describe(view, await checks.check(term, services));
  const named = subject.service === undefined ? undefined : findObject(view, 'Service', subject.service);
  const name = named === undefined ? subject.app : appNameOf(named);
  if (name === undefined && to !== undefined)
    throw new OrionError('INVALID', 'A tag needs an app or a service.');
  if (name === undefined) return check(rows.all('service').filter((one) => isWatched(rows, one)));

  const app = appNamedIn(view, name);
  const members = named === undefined ? app.services : versionGroupOf(app.services, named);
  const services = members.filter((one) => whyNotUpdatable(rows, one) === undefined);
  assertUpdatable(rows, named ?? (services.length === 0 ? members[0] : undefined));
  const twins = named && services.filter((one) => imageOf(one) === imageOf(named));
  const checked =
    to === undefined
      ? await check(services)
      : describe(view, {
          findings: await (twins ? lookUp(parts, twins, to) : lookUpForApp(parts, app, to)),
          notes: [],
        });
  const gaps = rollbackGaps(rows, app).map((gap) => `${gap}, so orion cannot go back by itself`);
  return { ...checked, warnings: [...splitWarnings(app, checked, to), ...gaps] };
}

function assertUpdatable(rows: Rows, service: Service | undefined): void {
  const unfit = service && whyNotUpdatable(rows, service);
  if (unfit !== undefined)
    throw new OrionError('CONFLICT', `The service "${service?.metadata.name}" ${unfit}.`);
}

const lookUp = ({ checks }: Parts, group: VersionGroup, to: string): Promise<readonly Finding[]> =>
  checks.lookUp(new Map(group.map((one) => [one, tagInGroup(group, one, to)])));

/** Looks up the tag for the images with the version of the app. If several groups may be meant, only one may have the tag. */
async function lookUpForApp(parts: Parts, app: AppMembers, to: string): Promise<readonly Finding[]> {
  const rows = rowsOf(parts.view);
  const isUpdatable = (service: Service): boolean => whyNotUpdatable(rows, service) === undefined;
  const groups = versionGroups(app.services).filter((group) => group.some(isUpdatable));
  const results: { group: VersionGroup; findings: readonly Finding[] }[] = [];
  for (const group of groupsForTag(groups, to))
    results.push({ group, findings: await lookUp(parts, group.filter(isUpdatable), to) });
  const meant = results.filter(({ findings }) => findings.some(({ problem }) => problem !== noSuchTag));
  const findings = (meant.length === 0 ? results : meant).flatMap((one) => one.findings);
  if (findings.some(({ problem }) => problem !== undefined)) return findings;
  const members = meant.flatMap(({ group }) => group);
  // An update of one service may have split its group. The others may then catch up.
  const catchesUp = members.some(
    (one) => hasVersion(one, to) && members.every((other) => haveOnePublisher(one, other)),
  );
  if (meant.length !== 1 && !catchesUp) {
    const names = app.services.filter(isUpdatable).map(({ metadata }) => metadata.name);
    throw new OrionError(
      'INVALID',
      `The app "${app.name}" has images with different versions, so this tag needs one of its services: ${names.join(', ')}.`,
    );
  }
  for (const member of members) assertUpdatable(rows, member);
  return findings;
}

const hasVersion = (service: Service, tag: string): boolean => versionIn(tagOf(service)) === versionIn(tag);

/** A database is meant only if the app has nothing else. Of several groups, none is meant that the tag would take back. */
function groupsForTag(all: readonly VersionGroup[], to: string): readonly VersionGroup[] {
  const programs = all.filter((group) => !group.every(isDatabase));
  const groups = programs.length > 0 ? programs : all;
  const isAhead = (service: Service): boolean => {
    const [own, wanted] = [parseTag(tagOf(service)), parseTag(to)];
    return own !== undefined && wanted !== undefined && compareVersions(own.version, wanted.version) > 0;
  };
  return groups.length === 1 ? groups : groups.filter((group) => !group.some(isAhead));
}

function describe(view: View, { findings, notes }: CheckResult): Checked {
  const found = findings.flatMap(({ service: name, available, higher }): Service | [] => {
    const service = view.services.get(name);
    if (service === undefined) return [];
    const update = {
      ...service.status.update,
      available: available && { ...available, since: '' },
      higher: higher && { ...higher, since: '' },
    };
    return {
      ...service,
      spec: { ...service.spec, update: undefined },
      status: { ...service.status, update },
    };
  });
  return {
    items: [...listUpdates(found)],
    higher: [...listHigherVersions(found)],
    notes: [...notes],
    problems: findings.flatMap(({ service, problem }) =>
      problem === undefined ? [] : `${service}: ${problem}`,
    ),
    warnings: [],
  };
}

function splitWarnings(
  app: AppMembers,
  { items, problems }: Checked,
  to: string | undefined,
): readonly string[] {
  if (to === undefined || problems.length > 0) return [];
  const targets = items.map(({ service, available }) => ({ service, image: available }));
  return versionGroups(app.services)
    .flatMap((group) => leftBehind(group, targets))
    .map(
      (one) =>
        `${one.metadata.name} shares this version, and stays at ${tagOf(one)}; \`orion update app/${app.name} --to ${to}\` moves them together`,
    );
}
