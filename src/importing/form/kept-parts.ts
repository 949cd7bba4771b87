// Keeps the routes and jobs that were added to a pasted app, or changed, outside its Compose file. An edit of the file would prune them.

import { sortedJson } from '../../lib/sorted-json.ts';
import type { Manifest, ManifestRoute } from '../../model/command.ts';
import type { Raw } from '../../model/documents/raw.ts';
import { parseManifests } from '../../model/manifest/manifest.ts';
import { singleManifest } from '../../model/manifest/single.ts';
import type { Job, Route, ServiceSpec } from '../../model/objects.ts';
import { secretsNamedIn } from '../compose/translate/coolify.ts';
import type { WrittenManifest } from './additions.ts';
import type { Proposal } from './proposal.ts';

interface Parts {
  readonly routes: readonly Route[];
  readonly jobs: readonly Job[];
}

/** `unedited`: the proposal of the file before its edit. */
export function withKeptParts(edited: Proposal, unedited: Proposal | undefined, running: Parts): Proposal {
  const [before, after] = [unedited && manifestOf(unedited), manifestOf(edited)];
  const routes = mergedRoutes(running.routes, before?.routes ?? [], after?.routes ?? []);
  const replaced = replacements(before, after);
  const jobs = running.jobs.map((job) => {
    const text = JSON.stringify(singleManifest(job));
    const following = text.replaceAll(
      /"image":"[^"]*"|\$\{secrets\.[a-z0-9-]+\}/g,
      (old) => replaced.get(old) ?? old,
    );
    return JSON.parse(following) as WrittenManifest;
  });
  const manifests = edited.manifests.map((one) => ({ ...one, spec: { ...one.spec, routes } }));
  return { ...edited, manifests: [...manifests, ...jobs] };
}

/** A Compose file gives one. */
const manifestOf = ({ manifests }: Proposal): Manifest | undefined =>
  parseManifests(JSON.stringify(manifests), 'json')[0];

const specIn = (routes: readonly ManifestRoute[], name: string): Raw | undefined =>
  routes.find((one) => one.name === name)?.spec;

/** A route changes only in the fields that the edit has changed, and goes only if the edit has removed it. */
function mergedRoutes(
  running: readonly Route[],
  before: readonly ManifestRoute[],
  after: readonly ManifestRoute[],
): readonly Raw[] {
  const current = running.map(({ metadata: { name }, spec }) => ({ name, spec }));
  const removed = before.filter(({ name }) => specIn(after, name) === undefined);
  const merged = ({ name, spec }: ManifestRoute): Raw => {
    // With another host, a route has another name. It must not lose its allowed addresses that way.
    const renamed = removed.find((one) => one.spec.service === spec.service && one.spec.path === spec.path);
    const earlier = specIn(current, name) === undefined ? (renamed?.name ?? name) : name;
    const [old, edited]: readonly [Raw | undefined, Raw] = [specIn(before, earlier), spec];
    const changes = Object.keys({ ...old, ...edited })
      .filter((field) => sortedJson(old?.[field]) !== sortedJson(edited[field]))
      .map((field): [string, unknown] => [field, edited[field]]);
    return { name, ...(specIn(current, earlier) ?? edited), ...Object.fromEntries(changes) };
  };
  const added = current.filter(({ name }) => specIn([...before, ...after], name) === undefined);
  return [...after.map(merged), ...added.map(({ name, spec }) => Object.assign({ name }, spec))];
}

/** The images and passwords that the edit takes out of use, each with its successor. A job that shares one follows its service. */
function replacements(
  before: Manifest | undefined,
  after: Manifest | undefined,
): ReadonlyMap<string, string> {
  const edited = new Map(after?.services.map(({ name, spec }) => [name, usesOf(spec)]));
  const staying = new Set([...edited.values()].flatMap((uses) => Array.from(uses.values())));
  return new Map(
    (before?.services ?? []).flatMap(({ name, spec }) =>
      [...usesOf(spec)].flatMap(([place, old]) => {
        const next = edited.get(name)?.get(place);
        return next === undefined || staying.has(old) ? [] : [[old, next] as const];
      }),
    ),
  );
}

/** By their places, and as the JSON of a manifest has them. */
const usesOf = ({ image, secrets }: ServiceSpec): ReadonlyMap<string, string> =>
  new Map([
    ['image', `"image":${JSON.stringify(image)}`],
    ...Object.entries(secrets?.env ?? {}).flatMap(([variable, value]) =>
      secretsNamedIn(value).map((secret, at): [string, string] => [
        `${variable} ${at}`,
        `\${secrets.${secret}}`,
      ]),
    ),
  ]);
