// `orion init`: a first orion.yaml, every key explained where it stands, that runs what the folder has, or a small server.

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
    description: `Write a commented ${fileName} that runs the project in this folder.`,
    details: `It runs the start script of package.json, or a file such as server.js. If there is neither, the command also writes a small ${serverName}. It never changes existing files.`,
  };

  // oxlint-disable-next-line typescript/require-await -- every command answers with a promise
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
  new OrionError('CONFLICT', `${file} is here already; move it away to have a new one`, { cause });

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

const serverTemplate = `// A small web service: it says which replica it is.
import { createServer } from 'node:http';

const { PORT = '8080', ORION_SERVICE_NAME = 'web', ORION_REPLICA_INDEX = '0' } = process.env;

const server = createServer((request, response) => {
  response.end(\`Hello from \${ORION_SERVICE_NAME}/\${ORION_REPLICA_INDEX}\\n\`);
});
server.listen(Number(PORT), '127.0.0.1', () => {
  process.stdout.write(\`listening on http://127.0.0.1:\${PORT}\\n\`);
});

// orion asks a replica to stop by SIGTERM.
process.on('SIGTERM', () => server.close(() => process.exit(0)));
`;

/** Valid as it stands. `build`: what installs the packages of the project, if it has any. */
export function manifestFor({ name, program }: Project, build?: string): string {
  const run = program?.run ?? { runtime: 'node', entry: serverName };
  const port = program?.port;
  return `# What shall run. Apply it with: orion apply -f orion.yaml
apiVersion: orion/v1
kind: Config

metadata:
  # Owner of everything below: another file under the same name replaces this one, one under another name never
  # touches what this one owns.
  name: ${plain(name)}

spec:
  services:
    - name: web
      # Every node gets the files of this folder, without those that .gitignore and .orionignore list.
      source: .
      # The command that prepares them there, once for each version.
      ${build === undefined ? '# build: npm ci --omit=dev' : `build: ${plain(build)}`}

${'command' in run ? commandLines(run.command) : entryLines(run.entry)}
      # path: /web
      # args: [--verbose]

      # How many copies run; each has its own ports.
      replicas: ${program === undefined ? 2 : 1}

      # The agent chooses a free port for each replica and hands it over as PORT (the first) and PORT_HTTP (by name).
      # \`port: 8080\` fixes it: then at most one replica fits on a node.
      ports:
        - name: http${port === undefined ? '' : `\n          port: ${port}`}

      # \${settings.NAME} stands for a setting of the cluster: orion setting set NAME.
      # env:
      #   LOG_LEVEL: info
      #   DATABASE: postgres://app:\${settings.db-password}@db.local/app

      # A file with further variables, which stays here.
      # envFile: .env

      # Settings as files, written before each start; a path that is not absolute starts at \`path\`.
      # files:
      #   - { setting: app-conf, path: conf/app.conf }

      # What a replica reserves on its node.
      resources:
        cpu: 0.1
        memory: 64Mi

      # always, on-failure or never.
      restart: always

      # Asked to stop by this signal; killed after the grace.
      stop:
        signal: SIGTERM
        graceSeconds: 10

      # Only nodes whose agents carry these labels; spread, binpack or roundRobin over them.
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
      # Relative to \`path\`, a folder within the source.
      entry: ${plain(entry)}
      # Instead of \`entry\`: program and arguments. No shell reads them.
      # command: [node, server.js]`;

const commandLines = (
  command: string,
): string => `      # \`command\` runs any program: no shell reads it. node, bun or deno run a file that \`entry\` names.
      runtime: command
      command: ${command}
      # It runs in \`path\`, a folder within the source.`;
