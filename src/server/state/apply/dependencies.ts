// Validates the dependencies of the services and jobs in a manifest: each name exists, and there is no cycle.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { Manifest } from '../../../model/command.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import type { ServiceSpec } from '../../../model/objects.ts';
import { dependenciesOf, joinedAppsLevel } from '../../../model/services/dependencies.ts';
import type { Overlay } from '../overlay.ts';

/** `rootOf`: the issue path prefix of the manifest with the given number. */
export function dependencyIssues(
  overlay: Overlay,
  manifests: readonly Manifest[],
  rootOf: (number: number) => string,
): readonly Issue[] {
  const listed = manifests.flatMap((manifest, number) =>
    programsIn(manifest).map(({ name, spec, path: [, list, at] }) => {
      return { name, spec, isJob: list === 'jobs', root: `${rootOf(number)}spec.${list}[${at}]` };
    }),
  );
  if (
    !listed.some(
      ({ spec }) => dependenciesOf(spec).length > 0 || (spec.restartWith ?? spec.waitFor) !== undefined,
    )
  )
    return [];
  const wanted = new Map(listed.filter(({ isJob }) => !isJob).map(({ name, spec }) => [name, spec]));
  const specOf = (name: string): ServiceSpec | undefined =>
    wanted.get(name) ?? overlay.get('service', name)?.spec;
  const stuck = neverStarting(wanted.keys(), (name) =>
    dependenciesOf(specOf(name) ?? {}).map((one) => one.name),
  );
  const issues: Issue[] = [];
  for (const { name, spec, isJob, root } of listed) {
    for (const { name: dependency, path, isJoined } of dependenciesOf(spec)) {
      const add = (message: string): number => issues.push({ path: `${root}.${path}`, message });
      const other = specOf(dependency);
      if (other === undefined) add(`there is no service "${dependency}": apply it before, or with this one`);
      else if (
        isJoined &&
        (spec.app === undefined || other.app === undefined || other.runtime !== 'container')
      )
        add(`"${dependency}" must be a container, and the manifests of both need together: true`);
      else if (isJoined && other.app !== spec.app && (isJob || overlay.level < joinedAppsLevel))
        add(
          `"${dependency}" must be a container of the same app${isJob ? '' : ', until all machines are upgraded'}`,
        );
      else if (!isJob && stuck.has(name) && stuck.has(dependency))
        add(`"${dependency}" would never start, because services wait for each other`);
      if (issues.length >= limits.issuesMax) return issues;
    }
    for (const other of Object.keys(spec.waitFor ?? {})) {
      if (dependenciesOf(spec).some((one) => one.name === other)) continue;
      const message = `"${other}" must be in dependsOn`;
      if (issues.push({ path: `${root}.waitFor.${other}`, message }) >= limits.issuesMax) return issues;
    }
    for (const [at, other] of (spec.restartWith ?? []).entries()) {
      const isMember = spec.app !== undefined && specOf(other)?.app === spec.app;
      if (isMember && spec.dependsOn?.includes(other) === true) continue;
      const message = `"${other}" must be in dependsOn, and in the same manifest with together: true`;
      if (issues.push({ path: `${root}.restartWith[${at}]`, message }) >= limits.issuesMax) return issues;
    }
  }
  return issues;
}

/** Names in a dependency cycle, or that depend on one. */
export function neverStarting(
  names: Iterable<string>,
  dependenciesOf: (name: string) => readonly string[],
): ReadonlySet<string> {
  const all = new Set(names);
  for (const name of all) for (const dependency of dependenciesOf(name)) all.add(dependency);
  const waiting = new Map([...all].map((name) => [name, new Set(dependenciesOf(name)).size]));
  const dependents = new Map<string, string[]>([...all].map((name) => [name, []]));
  for (const name of all) for (const one of new Set(dependenciesOf(name))) dependents.get(one)?.push(name);
  const starting = [...all].filter((name) => waiting.get(name) === 0);
  for (const name of starting) {
    for (const dependent of dependents.get(name) ?? []) {
      const left = (waiting.get(dependent) ?? 0) - 1;
      waiting.set(dependent, left);
      if (left === 0) starting.push(dependent);
    }
  }
  return new Set([...all].filter((name) => waiting.get(name) !== 0));
}
