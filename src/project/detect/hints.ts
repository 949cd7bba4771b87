// Hints for a directory or file that `orion start` cannot run by itself.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { manifestNames } from '../../model/manifest/file-names.ts';

interface Kind {
  readonly files: readonly string[];
  readonly what: string;
  /** Suggested commands; `PATH` is replaced by the user's argument, and `TYPED` by the user's command. */
  readonly hint: string;
}

const withCommand = (build: string, command: string): string =>
  `TYPED --build '${build}' --command '${command}'`;

const kinds: readonly Kind[] = [
  {
    files: manifestNames,
    what: 'a manifest of orion',
    hint: 'orion apply -f PATH',
  },
  {
    files: ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'],
    what: 'a Compose file',
    hint: 'orion import FILE > orion.yaml && orion apply -f orion.yaml',
  },
  {
    files: ['ecosystem.config.js', 'ecosystem.config.cjs', 'ecosystem.config.json', 'Procfile'],
    what: 'a list of processes',
    hint: 'orion import FILE > orion.yaml && orion apply -f orion.yaml',
  },
  {
    files: ['manage.py'],
    what: 'a Django project',
    hint: withCommand(
      'python3 -m venv .venv && .venv/bin/pip install -r requirements.txt',
      '.venv/bin/python manage.py runserver --noreload',
    ),
  },
  {
    files: ['requirements.txt', 'pyproject.toml', 'app.py', 'main.py', 'setup.py'],
    what: 'a Python project',
    hint: withCommand(
      'python3 -m venv .venv && .venv/bin/pip install -r requirements.txt',
      '.venv/bin/python app.py',
    ),
  },
  { files: ['go.mod'], what: 'a Go project', hint: withCommand('go build -o server .', './server') },
  {
    files: ['Cargo.toml'],
    what: 'a Rust project',
    hint: withCommand('cargo build --release', 'target/release/NAME'),
  },
  {
    files: ['Gemfile', 'config.ru'],
    what: 'a Ruby project',
    hint: withCommand('bundle install --deployment', 'bundle exec ruby app.rb'),
  },
  {
    files: ['pom.xml'],
    what: 'a Java project',
    hint: withCommand('mvn -q package', 'java -jar target/NAME.jar'),
  },
  {
    files: ['Dockerfile', 'Containerfile'],
    what: 'which is built only without --build',
    hint: 'TYPED',
  },
];

/** Describes `directory`, which the user gave as `path`, and suggests commands. */
export function hintFor(directory: string, path: string, typed: string): string {
  for (const { files, what, hint } of kinds) {
    const file = files.find((one) => existsSync(join(directory, one)));
    if (file === undefined) continue;
    const line = hint.replaceAll(
      /FILE|PATH|TYPED/g,
      (word) => ({ FILE: join(path, file), PATH: path })[word] ?? typed,
    );
    return `it has ${file}, ${what}. Type:\n  ${line}`;
  }
  return `it has no start script in a package.json, no program such as server.js, and no index.html. Specify the command:\n  ${typed} --command './server --some-option'`;
}
