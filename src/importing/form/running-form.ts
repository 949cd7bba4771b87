// Brings the kept form of a pasted file up to what runs, which an undo, a revert, an update or an edit of one service may have changed.
//
// Each difference suggests some edits of the form, and the importer decides: an edit counts only if it removes a difference, and adds
// none. What no edit can express stays different, and the dry run reports it (revision.ts).

import { parseDocument } from 'yaml';
import { sortedJson } from '../../lib/sorted-json.ts';
import { isRaw, type Raw } from '../../model/documents/raw.ts';
import { parseManifests } from '../../model/manifest/manifest.ts';
import type { Route, Service, ServiceSpec } from '../../model/objects.ts';
import { writtenFields } from '../../model/security/secret-references.ts';
import { secretsNamedIn } from '../compose/translate/coolify.ts';
import { Names } from '../compose/translate/names.ts';
import { composeServiceOf, conditionOfSpec } from '../eject/service.ts';
import { hostIn } from './additions.ts';
import type { AppForm, Variable } from './fields.ts';
import { type FormCluster, proposalOf } from './proposal.ts';
import { withEntry } from './yaml-edit.ts';

/** Each try imports the whole file. */
const triesMax = 64;

interface Difference {
  /** In the Compose file, such as services, web, image. */
  readonly path: readonly string[];
  readonly written: unknown;
  readonly running: unknown;
  /** The running service, in the terms of Compose. */
  readonly service: Raw;
}

interface RunningApp {
  readonly services: readonly Service[];
  readonly routes: readonly Route[];
}

export async function runningForm(kept: AppForm, app: RunningApp, cluster: FormCluster): Promise<AppForm> {
  const tried = (one: AppForm): Promise<readonly Difference[] | undefined> =>
    differencesOf(one, app.services, cluster).catch(() => undefined);
  let form = kept;
  let left = (await tried(form)) ?? [];
  let tries = 0;
  for (const difference of left) {
    for (const edited of includes(left, difference) ? editsFor(form, difference) : []) {
      tries += 1;
      const next = tries > triesMax ? undefined : await tried(edited);
      const known = left;
      if (next === undefined || includes(next, difference) || !next.every((one) => includes(known, one)))
        continue;
      [form, left] = [edited, next];
      break;
    }
  }
  const host = hostIn(form);
  return host === undefined || app.routes.some(({ spec }) => spec.host === host)
    ? form
    : { ...form, host: '' };
}

const includes = (all: readonly Difference[], { path }: Difference): boolean =>
  all.some((one) => one.path.join('\n') === path.join('\n'));

async function differencesOf(
  form: AppForm,
  services: readonly Service[],
  cluster: FormCluster,
): Promise<readonly Difference[]> {
  const { name: app, manifests } = await proposalOf(form, cluster);
  const written = parseManifests(JSON.stringify(manifests), 'json').flatMap((one) => one.services);
  const titles = Object.keys(
    (parseDocument(form.compose, { merge: true }).toJS() as { services: object }).services,
  );
  const names = new Names(app, titles);
  const titleOf = (service: string): string => titles.find((title) => names.of(title) === service) ?? service;
  const specOf = (service: string): ServiceSpec | undefined =>
    services.find(({ metadata }) => metadata.name === service)?.spec;
  const conditionOf = (service: string): string => {
    const spec = specOf(service);
    return spec === undefined ? 'service_started' : conditionOfSpec(spec, false);
  };
  const inCompose = (spec: ServiceSpec): Raw => ({
    image: spec.image,
    environment: writtenFields(spec).env,
    ...composeServiceOf(spec, { titleOf, conditionOf }),
    scale: spec.replicas,
  });
  return written.flatMap(({ name, spec }) => {
    const running = specOf(name);
    if (running === undefined) return [];
    const service = inCompose(running);
    return compare({
      path: ['services', titleOf(name)],
      written: inCompose(spec),
      running: service,
      service,
    });
  });
}

/** Looks into a service and its variables. Any other key counts as one value. */
function compare(whole: Difference): readonly Difference[] {
  const { path, written, running } = whole;
  if (sortedJson(written) === sortedJson(running)) return [];
  const hasParts = path.length === 2 || path.at(-1) === 'environment';
  if (!hasParts || !isRaw(written) || !isRaw(running)) return [whole];
  return Object.keys({ ...written, ...running }).flatMap((key) =>
    compare({ ...whole, path: [...path, key], written: written[key], running: running[key] }),
  );
}

/** The smallest first: a variable of the form, then the entry in the file, then the whole key that has the entry. */
function editsFor(form: AppForm, difference: Difference): readonly AppForm[] {
  const { path, running, service } = difference;
  const [, , key = ''] = path;
  const texts = new Set(
    [
      withEntry(form.compose, path, escaped(running)),
      withEntry(form.compose, path.slice(0, 3), escaped(service[key])),
    ].filter((text) => text !== undefined),
  );
  return [
    ...form.variables.flatMap((variable, at) => {
      const replacement = replacementOf(variable, difference);
      return replacement ? { ...form, variables: form.variables.toSpliced(at, 1, ...replacement) } : [];
    }),
    ...Array.from(texts, (compose) => ({ ...form, compose })),
  ];
}

/** The rows to put in place of a variable that may cause the difference. */
function replacementOf(
  { name, value: old }: Variable,
  { path, written, running }: Difference,
): readonly Variable[] | undefined {
  if (running === undefined) return path.at(-1) === name ? [] : undefined;
  if (typeof written !== 'string' || typeof running !== 'string' || !written.includes(old)) return undefined;
  const before = written.slice(0, written.lastIndexOf(old));
  const after = written.slice(before.length + old.length);
  if (!running.startsWith(before) || !running.endsWith(after)) return undefined;
  const value = running.slice(before.length, running.length - after.length);
  return [{ name, value, isSecret: secretsNamedIn(value).length > 0 }];
}

/** Compose must find no variable in it. References to secrets stay. */
const escaped = (value: unknown): unknown =>
  value === undefined
    ? undefined
    : JSON.parse(JSON.stringify(value).replaceAll(/\$(?!\{secrets\.)/g, '$$$$'));
