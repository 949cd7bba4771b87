// Procfiles as manifests: each line becomes a service. As with foreman, a shell reads the line, `.env` has its variables,
// and `web` is on port 5000. As on Heroku, the packages of the directory are installed, and `release` runs first.

import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parseLine } from '../../importing/command-line.ts';
import { Findings, type ManifestDraft, namesFor, ServiceDraft, shown } from '../../importing/draft.ts';
import { OrionError } from '../../lib/errors.ts';
import { nameFrom } from '../../model/names.ts';
import { portFrom } from '../detect/listening.ts';
import { textOfFile } from '../input-text.ts';
import { DirectoryProgram } from './directory-program.ts';
import { ProgramPorts } from './program-ports.ts';
import { setEnvFile, setVariables } from './program-variables.ts';

export const processLine = /^([A-Za-z0-9_-]+):\s*(\S.*)$/;

/** Files whose effect on Heroku an import does not have. */
const herokuFiles: Readonly<Record<string, string>> = {
  'app.json': 'Left out: app.json. Write its variables under env, and run its add-ons as services.',
  '.profile': 'Left out: .profile, which Heroku runs before each process.',
  'runtime.txt': 'Left out: runtime.txt. Each node uses the version that it has.',
  'manage.py':
    'If the site has static files, add to build: .venv/bin/python manage.py collectstatic --noinput',
  'app/assets': 'For the assets of Rails, add to build: bundle exec rails assets:precompile',
};

/** Throws `USAGE`. */
export function importProcfile(file: string): ManifestDraft {
  const findings = new Findings();
  const processes = processesIn(file, findings);
  const release = processes.get('release');
  processes.delete('release');
  if (processes.size === 0) throw new OrionError('USAGE', `${file} lists no process: write NAME: COMMAND`);
  const home = dirname(resolve(file));
  for (const [name, text] of Object.entries(herokuFiles))
    if (existsSync(join(home, name))) findings.say(text);
  const names = namesFor([...processes.keys()]);
  const [first] = processes.has('web') ? ['web'] : processes.keys();
  const ports = new ProgramPorts();
  const services = [...processes].map(([title, line]) => {
    const draft = new ServiceDraft(names.get(title) ?? title);
    const before = title === first && release !== undefined ? parseLine(release) : undefined;
    const command = parseLine(line);
    const program = new DirectoryProgram({ home, directory: home, command, before, alwaysBuilds: true });
    program.setIn(draft);
    if (before !== undefined) {
      draft.say(
        'release runs before each new replica of this service, so it must be safe to repeat. Other services do not wait for it.',
        'hooks',
      );
    }
    const filed = setEnvFile(draft, join(home, '.env'), { isNeeded: true });
    const listening = program.listening(filed);
    if (title === 'web') ports.set(draft, listening, portFrom(filed['PORT']) ?? 5000);
    else if (/\$\{?PORT\b/.test(line) || typeof listening.port === 'number')
      ports.set(draft, listening, undefined);
    setVariables(draft, program, {}, filed);
    if (/^(?:console|rake|shell)$/.test(title)) {
      draft.set('replicas', 0, `${title} is for one-off commands, so it does not start: use orion exec.`);
    }
    return draft;
  });
  return { name: nameFrom(basename(home)), directory: home, services, notes: findings.all };
}

function processesIn(file: string, findings: Findings): Map<string, string> {
  const processes = new Map<string, string>();
  for (const [at, written] of textOfFile(file)
    .split(/\r\n|\n|\r/)
    .entries()) {
    const line = written.trim();
    if (line === '' || line.startsWith('#')) continue;
    const [, name, command] = processLine.exec(line) ?? [];
    if (name === undefined || command === undefined) {
      findings.todo(`Left out: line ${at + 1}, "${shown(line)}". A process is written as NAME: COMMAND.`);
      continue;
    }
    if (processes.has(name)) findings.say(`Left out: the earlier of two lines for ${name}.`);
    processes.set(name, command);
  }
  return processes;
}
