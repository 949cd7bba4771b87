// Procfiles as manifests: each line becomes a service.

import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { OrionError } from '../../../lib/errors.ts';
import { textOfFile } from '../input-text.ts';
import { nameFrom } from '../project.ts';
import { pathFor, setDirectoryProgram } from './directory-program.ts';
import { shellCommand } from './dockerfile.ts';
import { type ManifestDraft, namesFor, ServiceDraft } from './draft.ts';
import { isToldByAgents, variablesOfFile } from './variables.ts';

export const processLine = /^([A-Za-z0-9_-]+):\s*(\S.*)$/;

/** Throws `USAGE`. */
export function importProcfile(file: string): ManifestDraft {
  const lines = textOfFile(file)
    .text.split(/\r\n|\n|\r/)
    .map((line) => line.trim());
  const processes = new Map<string, string>();
  for (const [at, line] of lines.entries()) {
    if (line === '' || line.startsWith('#')) continue;
    const [, name, command] = processLine.exec(line) ?? [];
    if (name === undefined || command === undefined) {
      throw new OrionError(
        'USAGE',
        `${file}:${at + 1}: "${line}" is not a process definition: write NAME: COMMAND`,
      );
    }
    processes.set(name, command);
  }
  const release = processes.get('release');
  processes.delete('release');
  const directory = dirname(resolve(file));
  const dotEnv = join(directory, '.env');
  const variables = Object.entries(existsSync(dotEnv) ? variablesOfFile(dotEnv) : {});
  const isNamed = variables.length > 0 && !variables.some(([name]) => isToldByAgents(name));
  const env = Object.fromEntries(variables.filter(([name]) => !isToldByAgents(name)));
  const names = namesFor([...processes.keys()]);
  const services = [...processes].map(([title, command]) => {
    const draft = new ServiceDraft(names.get(title) ?? title);
    setDirectoryProgram(draft, directory, shellCommand(command));
    if (title === 'web')
      draft.set(
        'ports',
        [{ name: 'http', publish: 5000 }],
        'Every node serves it on port 5000. Each replica gets its own port in PORT.',
      );
    if (isNamed) draft.set('envFile', pathFor(dotEnv));
    else if (Object.keys(env).length > 0) draft.set('env', env, 'from .env');
    return draft;
  });
  const [first] = services;
  if (release !== undefined && first !== undefined) {
    first.set(
      'hooks',
      { beforeStart: [{ command: [...shellCommand(release)] }] },
      'release: it runs before each new replica, not once for a version.',
    );
  }
  if (services.length === 0) throw new OrionError('USAGE', `${file} lists no process`);
  return { name: nameFrom(basename(directory)), services, notes: [] };
}
