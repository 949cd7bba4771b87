// Installs orion as users do, from a package and from git, on each supported line of Node, and runs a cluster with it:
//   npm run test:package
// Prints "N passed, N failed", and exits with status 1 after a failure.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { compileProgram, tryClone, tryCluster } from './cluster.ts';
import { Project } from './npm.ts';

/** The oldest Node that `engines` allows, and the newest of each line after it. */
const nodeVersions = ['20.19.0', '22', '24'];

const root = resolve(import.meta.dirname, '../../..');
const directory = mkdtempSync(join(tmpdir(), 'orion-package-'));
const hereFolder = dirname(process.execPath);
const compiler = join(root, 'node_modules/typescript/bin/tsc');
const write = (line: string): boolean => process.stdout.write(`${line}\n`);
const counts = { passed: 0, failed: 0 };

async function check(name: string, body: () => Promise<void>): Promise<void> {
  const startedMs = performance.now();
  let how = 'passed';
  try {
    await body();
    counts.passed += 1;
  } catch (error) {
    counts.failed += 1;
    how = `failed: ${messageOf(error)}`;
  }
  write(`${name} (${Math.round((performance.now() - startedMs) / 1_000)} s): ${how}`);
}

/** A repository whose one commit holds the sources as they are now, committed or not. */
function writeRepository(): string {
  const repository = join(directory, 'repository');
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--deduplicate'];
  const deleted = new Set(git(root, 'ls-files', '-z', '--deleted').split('\0'));
  for (const file of git(root, ...list).split('\0')) {
    if (file === '' || deleted.has(file)) continue;
    mkdirSync(dirname(join(repository, file)), { recursive: true });
    cpSync(join(root, file), join(repository, file));
  }
  git(repository, 'init', '-q');
  git(repository, 'add', '--all');
  git(repository, '-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '-q', '-m', 'Sources');
  return repository;
}

function git(cwd: string, ...args: string[]): string {
  return execFileSync('git', args, { cwd, encoding: 'utf8', maxBuffer: 64 * 1_024 * 1_024 });
}

/** The folder of that Node's binary; undefined where the registry does not have it for this machine. */
async function installNode(version: string): Promise<string | undefined> {
  const project = new Project(join(directory, `node-${version}`), hereFolder, {
    allowScripts: { node: true },
  });
  try {
    await project.run('npm', 'install', '--no-audit', '--no-fund', `node@${version}`);
    const nodeFolder = join(project.directory, 'node_modules/node/bin');
    write(`Node ${(await project.run(join(nodeFolder, 'node'), '--version')).trim()}`);
    return nodeFolder;
  } catch (error) {
    write(`skipped: Node ${version}: cannot install it: ${messageOf(error)}`);
    return undefined;
  }
}

const filesOf = (project: Project): string[] =>
  readdirSync(join(project.directory, 'node_modules/orion'), {
    recursive: true,
    encoding: 'utf8',
  }).toSorted();

try {
  const packed = new Project(join(directory, 'packed'), hereFolder);
  let program = '';
  let archive = '';
  const repository = writeRepository();

  const packing = check('npm pack, install, compile a program', async () => {
    // The build that runs this test. The installation from git builds anew, and must have the same files.
    await packed.run('npm', 'pack', '--loglevel=error', '--pack-destination', directory, root);
    archive = join(directory, readdirSync(directory).find((name) => name.endsWith('.tgz')) ?? 'no archive');
    await packed.install(archive, '@types/node@20');
    program = join(packed.directory, await compileProgram(packed, compiler));
  });

  const cloning = check('npm install from git', async () => {
    const cloned = new Project(join(directory, 'cloned'), hereFolder);
    await cloned.install(`git+file://${repository}`);
    await packing;
    const [files, expected] = [filesOf(cloned), filesOf(packed)];
    const odd = [...files, ...expected].filter((file) => !files.includes(file) || !expected.includes(file));
    if (odd.length > 0) {
      const hint = 'If they are left from an older build, delete dist/ and run this again';
      throw new Error(`git and the package differ in these files: ${odd.join(' ')}. ${hint}`);
    }
    await cloned.run('npx', 'orion', '--help');
  });

  /** One cluster at a time: those that start together would choose the same ports. */
  let lastCluster: Promise<unknown> = Promise.resolve();
  const tryOn = async (version: string): Promise<void> => {
    const [nodeFolder] = await Promise.all([installNode(version), packing]);
    if (nodeFolder === undefined) return;
    await check(`install and run a cluster on Node ${version}`, async () => {
      const project = new Project(join(directory, `on-${version}`), nodeFolder);
      // Without install scripts: nothing may have to be downloaded or compiled. The first check has just asked the registry.
      await project.install('--ignore-scripts', '--prefer-offline', archive);
      cpSync(program, join(project.directory, 'program.js'));
      const tried = lastCluster.then(() => tryCluster(project, 'program.js'));
      lastCluster = tried.catch(() => undefined);
      await tried;
    });
  };

  await Promise.all([cloning, ...nodeVersions.map(tryOn)]);

  await check('npm start in a clone', async () => {
    git(directory, 'clone', '-q', repository, 'clone');
    await tryClone(new Project(join(directory, 'clone'), hereFolder));
  });
} finally {
  await removeTestDirectory(directory);
}
write(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed === 0 ? 0 : 1);
