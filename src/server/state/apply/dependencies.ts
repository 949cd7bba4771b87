// Validates `dependsOn` of the services in a manifest: each name exists, and there is no cycle.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { Manifest } from '../../../model/command.ts';
import type { ServiceSpec } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';

/** `rootOf`: the issue path prefix of the manifest with the given number. */
export function dependencyIssues(
  overlay: Overlay,
  manifests: readonly Manifest[],
  rootOf: (number: number) => string,
): readonly Issue[] {
  const wanted = new Map(manifests.flatMap(({ services }) => services).map((one) => [one.name, one.spec]));
  if (![...wanted.values()].some(({ dependsOn }) => dependsOn !== undefined)) return [];
  const specOf = (name: string): ServiceSpec | undefined =>
    wanted.get(name) ?? overlay.get('service', name)?.spec;
  const stuck = neverStarting(wanted.keys(), (name) => specOf(name)?.dependsOn ?? []);
  const issues: Issue[] = [];
  for (const [number, { services }] of manifests.entries()) {
    for (const [position, { name, spec }] of services.entries()) {
      for (const [at, dependency] of (spec.dependsOn ?? []).entries()) {
        const path = `${rootOf(number)}spec.services[${position}].dependsOn[${at}]`;
        if (specOf(dependency) === undefined) {
          issues.push({
            path,
            message: `there is no service "${dependency}": apply it before, or with this one`,
          });
        } else if (stuck.has(name) && stuck.has(dependency)) {
          issues.push({
            path,
            message: `"${dependency}" would never start, because services wait for each other`,
          });
        }
        if (issues.length >= limits.issuesMax) return issues;
      }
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
