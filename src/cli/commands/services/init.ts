// `orion init`: writes a commented orion.yaml for the project in this directory, or for a small sample
// server.

import { existsSync, writeFileSync } from 'node:fs';
import { OrionError } from '../../../lib/errors.ts';
import { OrionCommand } from '../../orion-command.ts';
import { packagedCommand } from '../../project/detect/packages.ts';
import { type Project, projectIn } from '../../project/project.ts';

const fileName = 'orion.yaml';
/** Its extension makes it a module, whatever a package.json says. */
const serverName = 'server.mjs';

export class InitCommand extends OrionCommand {
  static override paths = [['init']];
  static override usage = {
    category: 'This machine',
    description: `Write a commented ${fileName} that runs the project in this directory.`,
    details: `It runs the start script of package.json, or a file such as server.js. If there is neither, the command also writes a small ${serverName}. It never changes existing files.`,
  };

  // oxlint-disable-next-line typescript/require-await -- the base class requires a promise
  protected override async run(): Promise<void> {
    if (existsSync(fileName)) throw isHere(fileName);
    const project = projectIn(process.cwd());
    if (project.program === undefined) writeNew(serverName, serverTemplate);
    const run = project.program?.run;
    const command = run === undefined ? [] : 'command' in run ? run.command.split(' ') : ['node', run.entry];
    writeNew(fileName, manifestFor(project, packagedCommand(process.cwd(), command)?.build));
    const written = project.program === undefined ? `${fileName} and ${serverName}` : fileName;
    this.print(`${written} written; it runs ${programText(project)}. Next: orion apply -f ${fileName}\n`);
  }
}

const isHere = (file: string, cause?: unknown): OrionError =>
  new OrionError('CONFLICT', `${file} already exists; move it away to create a new one`, { cause });

function writeNew(file: string, text: string): void {
  try {
    writeFileSync(file, text, { flag: 'wx' });
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'EEXIST' ? isHere(file, error) : error;
  }
}

function programText({ program }: Project): string {
  if (program === undefined) return serverName;
  return 'command' in program.run ? program.run.command : program.run.entry;
}

const serverTemplate = `// A small web service: it responds with the name of its replica.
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

/** Returns a valid manifest. `build`: the command that installs the project's packages, if it has any. */
export function manifestFor({ name, program }: Project, build?: string): string {
  const run = program?.run ?? { runtime: 'node', entry: serverName };
  const port = program?.port;
  return `# An orion manifest. Apply it with: orion apply -f orion.yaml
apiVersion: orion/v1
kind: Config

metadata:
  # Owns everything below. A manifest with the same name replaces this one; a manifest with another name never
  # changes these objects.
  name: ${plain(name)}

spec:
  services:
    - name: web
      # Nodes get the files of this directory, except those listed in .gitignore and .orionignore.
      source: .
      # Build command. It runs on each node, once per version.
      ${build === undefined ? '# build: npm ci --omit=dev' : `build: ${plain(build)}`}

${'command' in run ? commandLines(run.command) : entryLines(run.entry)}
      # path: /web
      # args: [--verbose]

      # Number of replicas; each has its own ports.
      replicas: ${program === undefined ? 2 : 1}

      # The agent picks a free port for each replica and passes it as PORT (the first) and PORT_HTTP (by name).
      # \`port: 8080\` sets a fixed port, which allows at most one replica per node.
      ports:
        - name: http${port === undefined ? '' : `\n          port: ${port}`}

      # \${settings.NAME} inserts a setting (orion setting set NAME). For passwords and keys, use \${secrets.NAME}
      # (orion secret set NAME -f FILE), which needs a secure cluster.
      # env:
      #   LOG_LEVEL: \${settings.log-level}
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
        signal: SIGTERM
        graceSeconds: 10

      # Use only nodes with these labels. The strategy is spread, binpack or roundRobin.
      # placement:
      #   labels: { disk: ssd }
      #   strategy: spread
`;
}

/** Without quotes where YAML reads it as the same text. */
const plain = (text: string): string =>
  /^[A-Za-z_][\w./-]*(?: [\w./=&-]+)*$/.test(text) && !/^(?:null|true|false)$/i.test(text)
    ? text
    : JSON.stringify(text);

const entryLines = (
  entry: string,
): string => `      # node, bun or deno run \`entry\`; \`command\` runs any program.
      runtime: node
      # Relative to \`path\`, a directory within the source.
      entry: ${plain(entry)}
      # Instead of \`entry\`: program and arguments. They run without a shell.
      # command: [node, server.js]`;

const commandLines = (
  command: string,
): string => `      # \`command\` runs any program, without a shell. node, bun or deno run the file in \`entry\`.
      runtime: command
      command: ${command}
      # It runs in \`path\`, a directory within the source.`;
