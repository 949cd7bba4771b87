// The manifests of `orion init --template`. Each keeps its data in volumes, checks its health, and opens no database to
// other machines.

import type { Program } from '../detect/program.ts';
import type { Passwords } from './passwords.ts';
import { inline, programLines, variableLines } from './program-lines.ts';

export interface Template {
  readonly manifest: string;
  /** What to do once it runs. */
  readonly next: string;
}

const manifestOf = (name: string, spec: string, passwords: Passwords): string =>
  `# An orion manifest. Apply it with: orion apply -f orion.yaml
apiVersion: orion/v1
kind: Config

metadata:
  name: ${inline(name)}

spec:
${spec}
${passwords.section}`;

/** `more`: its ports, or its other names. */
const postgresService = (name: string, user: string, more: string, passwords: Passwords): string =>
  `    - name: ${name}
      # A new major version cannot read the data of this one: upgrade with pg_dump.
      image: docker.io/library/postgres:17
${more}
      # The volume outlives the service. Only \`orion delete volume\` removes it.
      mounts: [{ volume: ${name}-data, target: /var/lib/postgresql/data }]
      # Over TCP, which stays closed until the database is initialised.
      health:
        ready: { command: [pg_isready, -q, -h, 127.0.0.1, -U, ${user}] }
      stop: { signal: SIGINT, graceSeconds: 60 }
      # User, database and password are created at the first start only.
      env:
        POSTGRES_USER: ${user}
        POSTGRES_DB: ${user}
${passwords.lines({ POSTGRES_PASSWORD: `${name}-password` })}`;

const localPort = (name: string, target: number, publish: number): string =>
  `      # Programs on a node reach it at 127.0.0.1:${publish}. Without \`address\`, the whole network would.
      ports: [{ name: ${name}, target: ${target}, publish: ${publish}, address: 127.0.0.1 }]`;

export function postgres(passwords: Passwords): Template {
  const port = `      # Services reach it at postgres.orion:5432.\n${localPort('postgres', 5432, 5432)}`;
  return {
    manifest: manifestOf(
      'postgres',
      `  services:\n${postgresService('postgres', 'app', port, passwords)}`,
      passwords,
    ),
    next: 'orion exec postgres -- psql -U app',
  };
}

export function redis(passwords: Passwords): Template {
  const spec = `  services:
    - name: redis
      image: docker.io/library/redis:7
      # The shell inserts the password. \`appendonly\` writes changes to disk every second.
      command: [sh, -c, 'exec docker-entrypoint.sh redis-server --appendonly yes --requirepass "$REDISCLI_AUTH"']
      # Services reach it at redis.orion:6379.
${localPort('redis', 6379, 6379)}
      # The volume outlives the service. Only \`orion delete volume\` removes it.
      mounts: [{ volume: redis-data, target: /data }]
      health:
        ready: { command: [sh, -c, 'redis-cli ping | grep -q PONG'] }
      stop: { graceSeconds: 60 }
${passwords.only({ REDISCLI_AUTH: 'redis-password' })}`;
  return { manifest: manifestOf('redis', spec, passwords), next: 'orion exec redis -- redis-cli ping' };
}

export function gitea(passwords: Passwords): Template {
  const spec = `  # Both run on one node, with a private network.
  together: true
  services:
    - name: gitea
      image: docker.io/gitea/gitea:1-rootless
      dependsOn: [gitea-db]
      # Every node serves these ports.
      ports:
        - { name: http, target: 3000, publish: 3000 }
        - { name: ssh, target: 2222, publish: 2222 }
      mounts:
        - { volume: gitea-data, target: /var/lib/gitea }
        - { volume: gitea-config, target: /etc/gitea }
      health:
        ready: { http: /api/healthz }
      # GITEA__section__KEY sets KEY in that section of app.ini.
      env:
        # Write the name under which users reach it: links and clone addresses contain it.
        GITEA__server__DOMAIN: localhost
        GITEA__server__SSH_DOMAIN: localhost
        # No visitor can claim the installation, or sign up. Create the first user with orion exec.
        GITEA__security__INSTALL_LOCK: true
        GITEA__service__DISABLE_REGISTRATION: true
        GITEA__database__DB_TYPE: postgres
        GITEA__database__HOST: gitea-db:5432
        GITEA__database__NAME: gitea
        GITEA__database__USER: gitea
${passwords.lines({ GITEA__database__PASSWD: 'gitea-db-password', GITEA__security__SECRET_KEY: 'gitea-key' })}

${postgresService('gitea-db', 'gitea', '      # It has no ports, so only gitea reaches it.', passwords)}`;
  return {
    manifest: manifestOf('gitea', spec, passwords),
    next: 'orion exec gitea -- gitea admin user create --admin --username owner --email owner@example.org --random-password',
  };
}

/** Not 5432, which the template `postgres` has. */
const nodeDatabasePort = 15_432;

export function node(passwords: Passwords, program: Program): Template {
  const name = program.name.slice(0, 40).replace(/-$/, '');
  const port = typeof program.port === 'number' ? `port: ${program.port}` : 'publish: 3000';
  const spec = `  services:
    - name: ${inline(name)}
${programLines(program)}
      dependsOn: [${name}-db]
      ports: [{ name: http, ${port} }]
      health:
        ready: { tcp: http }
      # The package pg reads these variables by itself.
      env:
${variableLines(program)}        PGHOST: 127.0.0.1
        PGPORT: ${nodeDatabasePort}
        PGUSER: app
        PGDATABASE: app
${passwords.lines({ PGPASSWORD: `${name}-db-password` })}

${postgresService(`${name}-db`, 'app', localPort('postgres', 5432, nodeDatabasePort), passwords)}`;
  return {
    manifest: manifestOf(name, spec, passwords),
    next: `curl http://127.0.0.1:${typeof program.port === 'number' ? program.port : 3000}/`,
  };
}
