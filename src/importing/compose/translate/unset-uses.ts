// Lists the values of a service that depend on a variable or file that is missing. importing/losses.ts compares them with the running app.

import { relative } from '../../../lib/posix-path.ts';
import type { UnsetUse } from '../../../model/commit-plan.ts';
import { normalPath } from '../../../model/services/binding.ts';
import { passwordsOf } from '../../variable-values.ts';
import type { Field } from '../load/field.ts';
import type { UnsetVariable } from '../load/interpolation.ts';
import { type App, definitionOf, type Member } from './app.ts';
import { unsetInPair } from './environment.ts';
import { targetOf } from './files.ts';

/** Call it after the translation, because it marks fields as read. */
export function unsetUsesOf(
  { service, draft, build, env, unsetIn }: Member,
  { project }: App,
): readonly UnsetUse[] {
  const program = draft.name;
  const useOf = (field: UnsetUse['field'], key: string, unset: readonly UnsetVariable[]): UnsetUse[] => {
    const variables = [...new Set(unset.map(({ name }) => name))];
    const isEmpty = unset.some((one) => one.isEmpty);
    const hasOwnPassword = field === 'env' && isPasswordSet(key, env.get(key) ?? '', unset);
    return variables.length === 0
      ? []
      : [{ program, field, key, variables, isEmpty, ...(hasOwnPassword && { hasOwnPassword }) }];
  };
  const filesIn = (section: 'secrets' | 'configs'): UnsetUse[] =>
    (service.get(section)?.items() ?? []).flatMap((item) => {
      const definition = definitionOf(project, section, item.get('source') ?? item);
      const variable = definition.get('environment')?.text();
      const unset =
        variable === undefined
          ? unsetOf(definition.get('content'))
          : unsetInPair(variable, definition.part(null), project);
      return useOf('file', targetOf(section, item), unset);
    });
  return [
    ...[...unsetIn].flatMap(([name, unset]) => useOf('env', name, unset)),
    ...(build?.field.get('args')?.entries() ?? []).flatMap(([name, field]) =>
      useOf('build_arg', name, unsetInPair(name, field, project)),
    ),
    ...filesIn('secrets'),
    ...filesIn('configs'),
    ...(service.get('env_file')?.items() ?? [])
      .map((item) => (item.get('path') ?? item).filePath())
      .filter((file) => !project.disk.isFile(file))
      .map((file) => relative(project.directory, file))
      .map((key): UnsetUse => ({ program, field: 'env_file', key, variables: [], isEmpty: true })),
    ...useOf('image', '', unsetOf(service.get('image'))),
    ...useOf('command', '', [...unsetOf(service.get('entrypoint')), ...unsetOf(service.get('command'))]),
    ...useOf('health', '', unsetOf(service.get('healthcheck')?.get('test'))),
    ...(service.get('labels')?.entries() ?? []).flatMap(([name, field]) =>
      useOf('label', name, unsetOf(field)),
    ),
    ...(service.get('ports')?.items() ?? []).flatMap((item) => {
      const [target = ''] = item.get('target')?.text().split('-') ?? []; // The first port of a range.
      return useOf('port', target, [...unsetOf(item.get('host_ip')), ...unsetOf(item.get('published'))]);
    }),
    ...(service.get('volumes')?.items() ?? []).flatMap((item) =>
      useOf('mount', normalPath(item.get('target')?.text()), unsetOf(item.get('source'))).map((use) =>
        Object.assign(use, suffixOf(item.get('source'))),
      ),
    ),
  ];
}

const unsetOf = (field: Field | undefined): readonly UnsetVariable[] =>
  Array.isArray(field?.content) ? field.content.flatMap(unsetOf) : (field?.place.unset ?? []);

function suffixOf(source: Field | undefined): Pick<UnsetUse, 'suffix'> {
  const [variable, ...others] = unsetOf(source);
  const text = source?.text() ?? '';
  if (variable === undefined || others.length > 0 || !text.startsWith(variable.standIn)) return {};
  return { suffix: text.slice(variable.standIn.length).replace(/\/+$/, '') };
}

/** Whether the value has a password to which none of the `unset` variables contributes. */
function isPasswordSet(name: string, value: string, unset: readonly UnsetVariable[]): boolean {
  const passwords = passwordsOf(name, value);
  const isApart = (password: string): boolean =>
    unset.every(({ standIn }) => !password.includes(standIn) && !standIn.includes(password));
  return passwords.length > 0 && passwords.every(isApart);
}
