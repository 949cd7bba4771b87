// Projects in languages that `orion start` does not run by itself, and the commands that probably build and start them.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { textOf } from '../project.ts';

export interface OtherProject {
  readonly language: string;
  /** The files that show this. */
  readonly files: readonly string[];
  /** It has a file that starts a program. Without one, the language may serve only its tools. */
  readonly hasProgram: boolean;
  readonly build: string | undefined;
  readonly command: string;
}

interface Language {
  readonly language: string;
  /** The build, by the file that describes a project. */
  readonly builds: Readonly<Record<string, string | undefined>>;
  /** The command, by the file that it starts. */
  readonly commands: Readonly<Record<string, string>>;
  /** The command if it has none of these files. */
  readonly otherwise: string;
}

const each = (files: string, commandFor: (file: string) => string): Record<string, string> =>
  Object.fromEntries(files.split(' ').map((file) => [file, commandFor(file)]));

const pip = (what: string): string => `python3 -m venv .venv && .venv/bin/pip install ${what}`;

/** The shell supplies PORT. */
const onPort = (command: string): string => `sh -c "exec ${command}"`;

const languages: readonly Language[] = [
  {
    language: 'PHP',
    builds: { 'composer.json': 'composer install --no-dev', artisan: undefined, 'index.php': undefined },
    commands: {
      artisan: onPort('php artisan serve --host 0.0.0.0 --port $PORT'),
      'public/index.php': onPort('php -S 0.0.0.0:$PORT -t public'),
      'web/index.php': onPort('php -S 0.0.0.0:$PORT -t web'),
      'index.php': onPort('php -S 0.0.0.0:$PORT'),
    },
    otherwise: 'php PROGRAM',
  },
  {
    language: 'Python',
    builds: {
      'requirements.txt': pip('-r requirements.txt'),
      'pyproject.toml': pip('.'),
      'setup.py': pip('.'),
      Pipfile: `${pip('pipenv')} && .venv/bin/pipenv install --deploy`,
      'manage.py': pip('django'),
    },
    commands: {
      'manage.py': onPort('.venv/bin/python manage.py runserver --noreload 0.0.0.0:$PORT'),
      ...each(
        'app.py main.py server.py run.py wsgi.py app/main.py src/main.py',
        (file) => `.venv/bin/python ${file}`,
      ),
    },
    otherwise: '.venv/bin/python -m MODULE',
  },
  {
    language: 'Ruby',
    builds: { Gemfile: 'bundle install --deployment', 'config.ru': undefined },
    commands: {
      'bin/rails': 'bin/rails server',
      'config.ru': onPort('bundle exec rackup -o 0.0.0.0 -p $PORT'),
      ...each('app.rb main.rb server.rb', (file) => `bundle exec ruby ${file}`),
    },
    otherwise: 'bundle exec ruby PROGRAM',
  },
  {
    language: 'Go',
    builds: { 'go.mod': 'go build -o server .' },
    commands: each('main.go server.go cmd', () => './server'),
    otherwise: './server',
  },
  {
    language: 'Deno',
    builds: { 'deno.json': undefined, 'deno.jsonc': undefined, 'deno.lock': undefined },
    commands: each(
      'main.ts server.ts app.ts index.ts src/main.ts main.js server.js',
      (file) => `deno run -A ${file}`,
    ),
    otherwise: 'deno run -A PROGRAM',
  },
  {
    language: 'Rust',
    builds: { 'Cargo.toml': 'cargo build --release' },
    commands: { 'src/main.rs': 'target/release/NAME' },
    otherwise: 'target/release/NAME',
  },
  {
    language: 'Java',
    builds: { 'pom.xml': 'mvn -q package' },
    commands: { 'src/main/java': 'java -jar target/NAME.jar' },
    otherwise: 'java -jar target/NAME.jar',
  },
];

/** Matches source that only Deno runs. */
export const usesDeno = /\bDeno\.(?:serve|listen|env)\b|\bfrom ['"](?:jsr:|npm:|https:\/\/deno\.land\/)/;

/** Prefers a language in which `directory` has a program. */
export function otherProjectIn(directory: string): OtherProject | undefined {
  const firstOf = (files: object): string | undefined =>
    Object.keys(files).find((file) => existsSync(join(directory, file)));
  const projects = languages.flatMap(({ language, builds, commands, otherwise }): OtherProject[] => {
    const entry = firstOf(commands);
    // A Deno program needs no other file.
    const isDeno =
      language === 'Deno' && entry !== undefined && usesDeno.test(textOf(join(directory, entry)));
    const marker =
      firstOf(builds) ?? (isDeno && !existsSync(join(directory, 'package.json')) ? entry : undefined);
    if (marker === undefined) return [];
    const files = [...new Set([marker, entry ?? marker])];
    const command = commands[entry ?? ''] ?? otherwise;
    const project = { language, files, hasProgram: entry !== undefined, build: builds[marker], command };
    if (entry === 'cmd') return [{ ...project, build: 'go build -o server ./cmd/NAME' }];
    return [marker.startsWith('deno.json') ? withTasks(project, textOf(join(directory, marker))) : project];
  });
  return projects.find(({ hasProgram }) => hasProgram) ?? projects[0];
}

/** `config`: the text of deno.json, which may have comments. */
const withTasks = (project: OtherProject, config: string): OtherProject => ({
  ...project,
  ...(/"build"\s*:/.test(config) && { build: 'deno install && deno task build' }),
  ...(/"start"\s*:/.test(config) && { command: 'deno task start', hasProgram: true }),
});
