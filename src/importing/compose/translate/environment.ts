// The variables and labels of a container, from its own keys and from the files that they name.

import { join } from '../../../lib/posix-path.ts';
import { agentVariables } from '../../../model/manifest/rules.ts';
import { readDotenv } from '../load/dotenv.ts';
import type { Field } from '../load/field.ts';
import { inheritedMax, type UnsetVariable } from '../load/interpolation.ts';
import type { Project } from '../load/project.ts';
import type { App, Member } from './app.ts';

/** Fills `member.env` with the values that Compose would give the container. */
export function readEnvironment(
  { service, draft, env, unsetIn }: Member,
  { project, unset, running }: Pick<App, 'project' | 'unset'> & Partial<Pick<App, 'running'>>,
): void {
  const own = new Map<string, string | undefined>();
  for (const [name, field] of service.get('environment')?.entries() ?? []) {
    const value = field.content === null ? field.variable(name) : field.text();
    own.set(name, value ?? unset.generated(name, (other) => project.model.variable(other)));
    const { written } = field.marks;
    if (written !== undefined) {
      draft.note(
        `Compose reads the unquoted value of ${name} as ${/^\d{4}-/.test(written) ? 'a date' : 'a number or boolean'}, and writes it like this.`,
        'env',
        name,
      );
    }
  }
  const valueOf = (name: string): string | undefined => project.variables.get(name) ?? own.get(name);
  const unsetOf = (name: string): readonly UnsetVariable[] | undefined =>
    project.variables.has(name)
      ? project.unsetIn.get(name)
      : service.get('environment')?.get(name)?.place.unset;
  for (const item of service.get('env_file')?.items() ?? []) {
    const file = (item.get('path') ?? item).filePath();
    const isRequired = item.get('required')?.flag() ?? true;
    const isRaw = item.get('format')?.text() === 'raw';
    const given = file === join(project.directory, '.env') ? unset.given : undefined;
    if (project.disk.isFile(file))
      readDotenv(project.disk, file, env, { valueOf, whenUnset: unset.textFor, isRaw, unsetIn, unsetOf });
    else if (given !== undefined) draft.note('The given variables stand in for its env_file.');
    else if (!isRequired) draft.note(`Its optional env_file ${file} does not exist.`);
    else if (running?.has(draft) !== true) throw item.error(`there is no file ${file}`);
    for (const [name, value] of Object.entries(given ?? {})) {
      item.spend({ values: 1, chars: name.length + value.length });
      env.set(name, value);
      unsetIn.delete(name);
    }
  }
  for (const [name, field] of service.get('environment')?.entries() ?? [])
    unsetIn.set(name, unsetInPair(name, field, project));
  for (const [name, value] of own) {
    if (value !== undefined) env.set(name, value);
    else {
      env.delete(name);
      draft.note(
        `Left out, as in Compose: ${name}, which has no value in .env or in the environment.`,
        'env',
      );
    }
  }
  for (const name of agentVariables) {
    if (env.delete(name)) draft.say(`Left out: ${name}, which orion sets itself.`, 'env');
  }
}

/** Whether a variable may come from the shell, or from an `env_file` that is missing. */
export function isFromElsewhere({ service }: Member, { project }: App): (name: string) => boolean {
  const listed = new Set(
    service
      .get('environment')
      ?.entries()
      .map(([name]) => name),
  );
  const files = (service.get('env_file')?.items() ?? []).map((item) => (item.get('path') ?? item).filePath());
  const lacksFile = !files.every(project.disk.isFile);
  return (name) => lacksFile || listed.has(name);
}

/** The variables that the value of `name` lacks. Without a value, it has that of the variable `name`. */
export function unsetInPair(
  name: string,
  { content, place }: Field,
  project: Project,
): readonly UnsetVariable[] {
  if (content !== null) return place.unset ?? [];
  if (!place.origin.variables.has(name)) return [{ name, standIn: '', isEmpty: true }];
  return project.unsetIn.get(name)?.slice(0, inheritedMax) ?? [];
}

export function labelsOf(
  service: Field,
  { project, unset }: Pick<App, 'project' | 'unset'>,
): Map<string, string> {
  const labels = new Map<string, string>();
  for (const item of service.get('label_file')?.items() ?? []) {
    if (!project.disk.isFile(item.filePath())) throw item.error(`there is no file ${item.filePath()}`);
    readDotenv(project.disk, item.filePath(), labels, { valueOf: () => undefined, whenUnset: unset.textFor });
  }
  for (const [name, field] of service.get('labels')?.entries() ?? []) labels.set(name, field.text());
  return labels;
}
