// The program that `orion init --template node` writes into an empty directory.

import { passwordFile } from '../../../model/templates/passwords.ts';
import type { Program } from '../../../project/detect/program.ts';
import { sampleFile, sampleProgram } from './project-manifest.ts';

const server = `// A small web service that counts its visits in PostgreSQL.
import { createServer } from 'node:http';
import pg from 'pg';

// It reads PGHOST, PGPORT, PGUSER, PGPASSWORD and PGDATABASE.
const database = new pg.Pool();
database.on('error', (error) => process.stderr.write(\`a connection was lost: \${error.message}\\n\`));
await database.query('create table if not exists visits (number serial primary key, time timestamptz default now())');

const server = createServer(async (request, response) => {
  try {
    const { rows } = await database.query('insert into visits default values returning number');
    response.end(\`Visit number \${rows[0].number}\\n\`);
  } catch (error) {
    process.stderr.write(\`\${error.message}\\n\`);
    response.writeHead(503).end('The database is unavailable.\\n');
  }
});
server.listen(Number(process.env.PORT ?? 3000), '127.0.0.1');

// orion stops a replica with SIGTERM.
process.on('SIGTERM', () => server.close(() => database.end()));
`;

export function nodeSample(name: string): {
  readonly program: Program;
  readonly files: Readonly<Record<string, string>>;
} {
  const program = sampleProgram(name);
  const description = {
    name,
    private: true,
    scripts: { start: `node ${sampleFile}` },
    dependencies: { pg: '^8.13.0' },
  };
  return {
    program: { ...program, fields: { ...program.fields, build: 'npm install --omit=dev' } },
    files: {
      [sampleFile]: server,
      'package.json': `${JSON.stringify(description, undefined, 2)}\n`,
      '.orionignore': `node_modules\n${passwordFile}\n`,
    },
  };
}
