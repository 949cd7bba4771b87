// How a node installs the packages that a directory lists, for languages other than JavaScript.

import { existsSync } from 'node:fs';
import { join } from 'node:path';

export interface Toolchain {
  /** The list of packages. */
  readonly file: string;
  /** Undefined: orion knows no command. */
  readonly build?: string;
  /** What the build needs on each node. */
  readonly needs?: string;
  /** Where it puts programs. */
  readonly bin?: string;
  /** Whether it makes the program itself. */
  readonly compiles?: true;
}

export const pythonBin = '.venv/bin';
const python = (file: string, build: string, needs: string): Toolchain => ({
  file,
  build,
  needs,
  bin: pythonBin,
});
const pip = (file: string, what: string): Toolchain =>
  python(file, `python3 -m venv .venv && .venv/bin/pip install ${what}`, 'python3 with venv');
const compiled = (file: string, build: string, needs: string): Toolchain => ({
  file,
  build,
  needs,
  compiles: true,
});

/** One list for each language, in which the first file that exists counts. */
const languages: readonly (readonly Toolchain[])[] = [
  [
    pip('requirements.txt', '-r requirements.txt'),
    python('uv.lock', 'uv sync --frozen --no-dev', 'uv'),
    python(
      'poetry.lock',
      'POETRY_VIRTUALENVS_IN_PROJECT=true poetry install --no-root --only main',
      'poetry',
    ),
    python('Pipfile', 'PIPENV_VENV_IN_PROJECT=1 pipenv install', 'pipenv'),
    pip('pyproject.toml', '.'),
    pip('setup.py', '.'),
    { file: 'environment.yml' },
  ],
  [
    {
      file: 'Gemfile',
      build: 'bundle config set --local path vendor/bundle && bundle install',
      needs: 'ruby and bundle',
    },
  ],
  [
    {
      file: 'composer.json',
      build: 'composer install --no-dev',
      needs: 'php and composer',
      bin: 'vendor/bin',
    },
  ],
  [{ ...compiled('go.mod', 'GOBIN="$PWD/bin" go install ./...', 'go'), bin: 'bin' }],
  [compiled('Cargo.toml', 'cargo build --release', 'cargo')],
  [
    compiled('mvnw', 'sh mvnw -q -DskipTests package', 'a JDK'),
    compiled('pom.xml', 'mvn -q -DskipTests package', 'a JDK and mvn'),
    compiled('gradlew', 'sh gradlew --no-daemon assemble', 'a JDK'),
    ...['build.gradle', 'build.gradle.kts', 'build.sbt', 'project.clj'].map((file) => ({ file })),
  ],
  [{ file: 'mix.exs' }],
  [{ file: 'Aptfile' }],
];

export const toolchainsIn = (directory: string): readonly Toolchain[] =>
  languages.flatMap((all) => all.find(({ file }) => existsSync(join(directory, file))) ?? []);

export const listsPackages = (directory: string): boolean =>
  existsSync(join(directory, 'package.json')) || toolchainsIn(directory).length > 0;
