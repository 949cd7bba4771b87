// The manifest that `orion init` writes for a program, and the sample program for an empty directory.

import { isContainer, type Program } from '../../../project/detect/program.ts';
import { inline, programLines, variableLines } from './program-lines.ts';

/** Its extension makes it a module, whatever a package.json says. */
export const sampleFile = 'server.mjs';

export const sampleProgram = (name: string): Program => ({
  name,
  fields: { runtime: 'node', entry: sampleFile },
  description: sampleFile,
  port: 'PORT',
  notes: [],
});

export const sampleServer = `// A small web service: it responds with the name of its replica.
import { createServer } from 'node:http';

const { PORT = '8080', ORION_SERVICE_NAME = 'web', ORION_REPLICA_INDEX = '0' } = process.env;

const server = createServer((request, response) => {
  response.end(\`Hello from \${ORION_SERVICE_NAME}/\${ORION_REPLICA_INDEX}\\n\`);
});
server.listen(Number(PORT), '127.0.0.1', () => {
  process.stdout.write(\`listening on http://127.0.0.1:\${PORT}\\n\`);
});

// orion stops a replica with SIGTERM.
process.on('SIGTERM', () => server.close(() => process.exit(0)));
`;

export function manifestFor(program: Program, replicas: number): string {
  const { name, port } = program;
  const variables = variableLines(program);
  return `# An orion manifest. Apply it with: orion apply -f orion.yaml
apiVersion: orion/v1
kind: Config

metadata:
  # Owns everything below. A manifest with the same name replaces this one; a manifest with another name never
  # changes these objects.
  name: ${inline(name)}

spec:
  services:
    - name: web
${programLines(program)}

      # Number of replicas; each has its own ports.
      replicas: ${replicas}

      # The agent picks a free port for each replica and passes it as PORT (the first) and PORT_HTTP (by name).
      # \`port: 8080\` sets a fixed port, which allows at most one replica per node. \`publish: 3000\` serves it on every node.
      ports:
        - name: http${typeof port === 'number' ? `\n          ${isContainer(program) ? 'target' : 'port'}: ${port}` : ''}

      # \${settings.NAME} inserts a setting (orion setting set NAME). For passwords and keys, use \${secrets.NAME}
      # (orion secret set NAME -f FILE), which needs a secure cluster.
${variables === '' ? '      # env:\n' : `      env:\n${variables}`}      #   LOG_LEVEL: \${settings.log-level}
      #   DATABASE: postgres://app:\${secrets.db-password}@db.local/app

      # A local file with more variables.
      # envFile: .env

      # Settings as files, written before each start. Relative paths start at \`path\`.
      # files:
      #   - { setting: app-conf, path: conf/app.conf }

      # Resources that each replica reserves on its node.
      resources:
        cpu: 0.1
        memory: 64Mi

      # always, on-failure or never.
      restart: always

      # A replica gets this signal, and is killed after the grace period.
      stop:
        ${isContainer(program) ? '# ' : ''}signal: SIGTERM
        graceSeconds: 10

      # Use only nodes with these labels. The strategy is spread, binpack or roundRobin.
      # placement:
      #   labels: { disk: ssd }
      #   strategy: spread
`;
}
