// Counts the stacks of whole homelabs that `orion adopt --dry-run` takes, and those that then survive.
//
//   node dist/test/compose/homelabs-main.js [--verbose] [--orion MAIN.js] REPOSITORY...
//
// It writes into each repository what git leaves out and the owner's machine has, so give it copies: variables, and the files that
// containers read. It starts no container. Run it on a machine without a cluster or an engine. docs/reference/compose.md has the figures.
//
// The repositories, on GitHub: `alsd4git/homelab-compose-stacks`, `cbirkenbeul/docker-homelab`, `gregrob/docker-homelab`,
// `grutamu/homelab-docker`, `jgwehr/homelab-docker`, `mattzuba/homelab-docker`, `Mcamin/homelab-compose-stack`,
// `Panzer1119/homelab-docker`, `petevh/docker-homelab`, `snadboy/docker-homelab` and `tonyjr9/homelab-docker`.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { directoriesBelow } from '../../src/cli/commands/adopt/candidates.ts';
import type { Item } from '../../src/cli/commands/adopt/plan.ts';
import { validName } from '../../src/importing/compose/translate/names.ts';
import { isWithin } from '../../src/lib/posix-path.ts';
import { composeFileIn } from '../../src/project/other-tools/compose/file-names.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { currentBuild } from '../released/build.ts';
import { askOracle, environment, type JsonMap } from './oracle.ts';

const textAt = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

/** The text of the templates that a repository has for the file. */
function examplesOf(file: string): string {
  const [directory, name] = [dirname(file), basename(file)];
  const names = [`ref.${name.replace(/^\./, '')}`, `${name}.example`, `${name}.template`, `${name}.tpl`];
  return names.map((one) => textAt(join(directory, one))).join('\n');
}

const ports = new Map<string, number>();

function plausibleValue(name: string, directory: string): string {
  if (name === 'PWD') return directory;
  if (/(?:^|_)PORT(?:_|\d|$)/.test(name)) {
    const key = join(directory, name);
    if (!ports.has(key)) ports.set(key, 20_000 + ports.size);
    return String(ports.get(key));
  }
  if (/[UG]ID$/.test(name)) return '1000';
  if (/(?:^|_)(?:IP|ADDRESS)$/.test(name)) return '192.168.1.10';
  if (/(?:VERSION|TAG)$/.test(name)) return 'latest';
  if (/(?:DOMAIN|HOST|HOSTNAME|FQDN)$/.test(name)) return `${basename(directory)}.example.org`;
  if (/DIR$|^DIR_|(?:PATH|ROOT|FOLDER|LOCATION|BASE)$/.test(name)) return `/srv/${name.toLowerCase()}`;
  return name === 'TZ' ? 'UTC' : 'example';
}

/** Writes `.env` from the examples of the repository and of the project, with a value for each variable that still has none. */
function writeVariables(root: string, directory: string, composeText: string): void {
  const file = join(directory, '.env');
  const text = [examplesOf(join(root, '.env')), examplesOf(file), textAt(file)].join('\n');
  const given = new Map([...text.matchAll(/^(\w+)=(.*)/gm)].map(([, name, value = '']) => [name, value]));
  const used = [...composeText.matchAll(/(?<!\$)\$(?:\{(\w+)(?:\}|:?\?)|(\w+))/g)].map(
    ([, a, b]) => a ?? b ?? '',
  );
  const unset = used.filter(
    (name) => !(name in environment) && /^["']*\s*(?:$|#|<|op:)/.test(given.get(name) ?? ''),
  );
  // Examples repeat ports such as 8080, which one machine can give only to one stack.
  const published = composeText.match(/(?<=\$\{)\w*PORT\w*(?=[^}]*\}:\d)/g) ?? [];
  const lines = [...new Set([...unset, ...published])].map(
    (name) => `${name}=${plausibleValue(name, directory)}`,
  );
  writeFileSync(file, [text, ...lines, ''].join('\n'));
}

function create(path: string, text: string): void {
  mkdirSync(extname(path) === '' && text === '' ? path : dirname(path), { recursive: true });
  if (!existsSync(path)) writeFileSync(path, text);
}

const valuesOf = (part: unknown): readonly JsonMap[] =>
  Object.values((part ?? {}) as Record<string, JsonMap>);

/** Compose refuses a list of ports that has only comments, from which the owner is to choose. */
const withPorts = (text: string): string =>
  text.replaceAll(/^ +ports:\n(?: *#.*\n)+(?! *[#-])/gm, (list) => list.replaceAll('# - ', '- '));

interface Stack {
  readonly name: string;
  readonly directory: string;
  /** It has a GPU, or a device that not every machine has. */
  readonly needsHardware: boolean;
  /** It publishes port 443, so the URLs of other stacks lead to it. */
  readonly isFront: boolean;
}

const hasHardware = ({ devices, gpus, runtime, deploy }: JsonMap): boolean =>
  valuesOf(devices).some(({ source }) => !['/dev/net/tun', '/dev/fuse'].includes(source as string)) ||
  gpus !== undefined ||
  runtime === 'nvidia' ||
  JSON.stringify(deploy ?? {}).includes('"devices"');

/** Completes the project. Returns it if Compose then accepts it, and it has a service. */
function prepare(oracle: string, root: string, directory: string): Stack | undefined {
  const file = composeFileIn(directory) ?? '';
  const isNew = (path: string): boolean => isWithin(path, [root]) && !existsSync(path);
  const mark = join(directory, '.prepared');
  if (!existsSync(mark)) {
    const text = withPorts(textAt(file));
    writeFileSync(file, text);
    writeVariables(root, directory, text);
    const named = text.match(/(?<=[\s"'])[\w./-]*\.env(?=[\s"'])|(?<=file: )[\w./-]+\.ya?ml/g) ?? [];
    for (const path of named.map((name) => resolve(directory, name)).filter(isNew))
      create(path, examplesOf(path));
    writeFileSync(mark, '');
  }
  const verdict = askOracle(oracle, file);
  if (verdict.kind === 'refused') return undefined;
  const { name, services, secrets, configs } = verdict.project;
  for (const { file: path } of [...valuesOf(secrets), ...valuesOf(configs)])
    if (typeof path === 'string' && isNew(path)) create(path, 'example');
  for (const { source, read_only } of valuesOf(services).flatMap(({ volumes }) => valuesOf(volumes)))
    if (read_only === true && typeof source === 'string' && isNew(source)) create(source, '');
  if (valuesOf(services).length === 0) return undefined;
  return {
    name: validName(name as string),
    directory,
    needsHardware: valuesOf(services).some(hasHardware),
    isFront: valuesOf(services).some((one) =>
      valuesOf(one['ports']).some((port) => port['published'] === '443'),
    ),
  };
}

function main(): void {
  const { values, positionals } = parseArgs({
    options: { verbose: { type: 'boolean' }, orion: { type: 'string', default: currentBuild.mainFile } },
    allowPositionals: true,
  });
  const oracle = process.env['ORION_TEST_COMPOSE'] ?? findProgram('docker-compose');
  if (oracle === undefined) throw new Error('docker-compose is not installed: set ORION_TEST_COMPOSE');
  const report = (title: string, items: readonly (Item & Stack)[], more = ''): void => {
    const adopted = items.filter(({ action }) => action === 'adopt');
    const surviving = adopted.filter(({ survives }) => survives === 'yes');
    const bound = adopted.filter(({ survives, needsHardware }) => survives !== 'yes' && needsHardware);
    const counts = `${items.length} stacks, ${adopted.length} adopted, ${surviving.length} survive`;
    console.log(`${title}: ${counts}, ${bound.length} others have hardware${more}`);
  };
  const all = positionals.flatMap((given) => {
    const root = realpathSync(given);
    // To Compose, two variants with one name are one project.
    const accepted = directoriesBelow([root])
      .flatMap((one) => prepare(oracle, root, one) ?? [])
      .filter((stack, _, others) => others.find(({ name }) => name === stack.name) === stack);
    if (accepted.length === 0) return [];
    const args = [
      values.orion,
      'adopt',
      ...accepted.map(({ directory }) => directory),
      '--dry-run',
      '-o',
      'json',
    ];
    const output = execFileSync(process.execPath, args, {
      env: environment,
      encoding: 'utf8',
      stdio: 'pipe',
    });
    const items = (JSON.parse(output) as { items: readonly Item[] }).items.map((item) =>
      Object.assign(
        {},
        accepted.find(({ name }) => name === item.project) ?? assert.fail(item.project),
        item,
      ),
    );
    const fronts = items.filter(({ isFront }) => isFront);
    const front = fronts.every(({ survives }) => survives === 'yes') ? 'survives' : 'dies';
    report(basename(root), items, fronts.length === 0 ? '' : `; its proxy ${front}`);
    for (const { project, action, survives, reasons } of values.verbose === true ? items : [])
      console.log([`  ${project}: ${action}, survives: ${survives}`, ...reasons].join('\n      '));
    return items;
  });
  report('all', all);
}

main();
