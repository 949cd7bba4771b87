// Translates `build` to `source` and `dockerfile`.

import { limits } from '../../../lib/limits.ts';
import { pushedImageName } from '../../../model/services/image-name.ts';
import type { Field } from '../load/field.ts';
import type { Project } from '../load/project.ts';
import { type App, type Build, definitionOf, externalNameOf, type Member, withoutAbsent } from './app.ts';
import { validName } from './names.ts';

/** How the image of `service` is built, or why it is not. Undefined if the project has no `build` for it. `kept` replaces a context that cannot be built. */
export function buildOf(
  project: Project,
  service: Field,
  kept: () => Pick<Build, 'source' | 'file'> | undefined,
): Build | string | undefined {
  const image = service.get('image')?.text() || undefined;
  const field = service.get('build') ?? (image === undefined ? undefined : sharedBuild(project, image));
  if (field === undefined) return undefined;
  if (image !== undefined && service.get('pull_policy')?.text() === 'always')
    return 'its pull_policy is always';
  if (field.get('dockerfile_inline') !== undefined) return 'it has dockerfile_inline instead of a file';
  const context = field.get('context') ?? field.part('.');
  const named = field.get('dockerfile')?.text() || undefined;
  if (/^(?:\w+:\/\/|git@)/.test(context.text())) {
    return /\.git(?:#[^:]+)?$/.test(context.text())
      ? { field, source: context.text(), file: named ?? 'Dockerfile' }
      : 'its context is neither a directory nor a whole git repository';
  }
  const build = project.disk.buildIn(context.filePath(), named);
  const usable = typeof build === 'string' ? (kept() ?? build) : build;
  return typeof usable === 'string' ? usable : { field, ...usable };
}

/** The `build` of the service that makes `image`. */
function sharedBuild({ name, services }: Project, image: string): Field | undefined {
  const [, builder] =
    [...services].find(
      ([title, service]) =>
        service.get('build') !== undefined &&
        pushedImageName(service.get('image')?.text() || `${name}-${title}`) === pushedImageName(image),
    ) ?? [];
  return builder?.get('build');
}

export function setBuild(member: Member, { field, source, file, note }: Build, app: App): void {
  const args = (field.get('args')?.entries() ?? []).map(([name, value]) => [
    name,
    value.content === null ? value.variable(name) : value.text(),
  ]);
  const secrets = (field.get('secrets')?.items() ?? []).map((item) => {
    const isShort = typeof item.content === 'string';
    const key = isShort ? item : item.get('source');
    if (key === undefined) throw item.error('it needs a "source"');
    return [(isShort ? key : (item.get('target') ?? key)).text(), secretFor(member, key, app)];
  });
  const options = withoutAbsent({
    target: field.get('target')?.text() || undefined,
    args: withoutAbsent(Object.fromEntries(args)),
    secrets: withoutAbsent(Object.fromEntries(secrets)),
  });
  const text = JSON.stringify(args);
  field.spend({ values: args.length, chars: text.length }); // Many services may share one build.
  app.unset.checkText(text, app);
  member.service.get('pull_policy')?.accept();
  if (field.get('pull')?.flag() === true) member.container['pull'] = 'always';
  member.draft.set('source', source);
  if (note !== undefined) member.draft.note(`${note}.`, 'source'); // Applying the manifest warns, too.
  member.draft.set('dockerfile', options === undefined ? file : { file, ...options });
}

/** The name in the cluster of the secret that `reference` names. Undefined if the cluster keeps no secrets. */
function secretFor({ draft }: Member, reference: Field, app: App): string | undefined {
  const { project, cluster, findings, stored, valueNames } = app;
  const key = reference.text();
  const definition = definitionOf(project, 'secrets', reference);
  const external = externalNameOf(definition, key);
  const file = definition.get('file')?.filePath();
  const variable = definition.get('environment')?.text() ?? '';
  if (cluster?.isSecure === false) {
    draft.todo(`Left out: the build secret ${key}, which needs a secure cluster: orion cluster lock`);
    return undefined;
  }
  const name = external === undefined ? valueNames.of(key) : validName(external);
  const data =
    file === undefined
      ? definition.variable(variable)
      : project.disk.smallTextAt(file, limits.secretBytesMax);
  if (cluster !== undefined && data !== undefined) stored.set(name, { kind: 'secret', name, data });
  else findings.say(`A build needs the secret ${name}. Unless it exists: orion secret set ${name} -f FILE`);
  return name;
}
