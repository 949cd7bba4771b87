// The template `node`: the program of a directory, with PostgreSQL.

import {
  localPort,
  manifestOf,
  postgresService,
  type TemplateOptions,
  type WrittenTemplate,
} from '../../../model/templates/parts.ts';
import type { Program } from '../../../project/detect/program.ts';
import { inline, programLines, variableLines } from './program-lines.ts';

/** Not 5432, which the template `postgres` has. */
const databasePort = 15_432;

export function nodeTemplate(program: Program, options: TemplateOptions): WrittenTemplate {
  const { passwords, host } = options;
  const name = program.name.slice(0, 40).replace(/-$/, '');
  const port = typeof program.port === 'number' ? program.port : undefined;
  const publish = (port ?? host) === undefined ? 3_000 : undefined;
  const spec = `  services:
    - name: ${inline(name)}
${programLines(program)}
      dependsOn: [${name}-db]
      ports: [${inline({ name: 'http', port, publish })}]
      health:
        ready: { tcp: http }
      # The package pg reads these variables by itself.
      env:
${variableLines(program)}        PGHOST: 127.0.0.1
        PGPORT: ${databasePort}
        PGUSER: app
        PGDATABASE: app
${passwords.lines({ PGPASSWORD: `${name}-db-password` })}

${postgresService(`${name}-db`, 'app', localPort('postgres', 5432, databasePort), passwords)}`;
  return {
    manifest: manifestOf({ name, spec, volumes: [`${name}-db-data`] }, options),
    next: host === undefined ? `curl http://127.0.0.1:${port ?? publish}/` : `curl https://${host}/`,
  };
}
