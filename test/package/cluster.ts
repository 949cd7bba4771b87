// A short life of a cluster that an installed `orion` runs: a service, a program with the client, an end by Ctrl-C.

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { trySignal } from '../../src/platform/process/signals.ts';
import { until } from '../e2e/until.ts';
import type { Project } from './npm.ts';

/** A typed program as a user writes it. Its last statement is an error where the client has no types. */
const program = `import { isOrionError, OrionClient, type Service } from 'orion/client';

const orion = new OrionClient({ peers: (process.argv[2] ?? '').split(',') });
const { items } = await orion.listAll('services');
const names: string[] = items.map((service: Service) => service.metadata.name);
console.log(names.join(' '));
try {
  await orion.get('services', 'absent');
} catch (error) {
  if (!isOrionError(error)) throw error;
  console.log(error.code);
}
type IsAny<T> = 0 extends 1 & T ? true : false;
export const isUntyped: IsAny<typeof orion> | IsAny<Service> = false;
`;

/** How long the cluster may take to print its summary, in milliseconds; it only bounds a failure. */
const startMsMax = 5 * 60_000;

/** Runs the cluster and `programFile` against it. Throws when something is not as the README says. */
export function tryCluster(project: Project, programFile: string): Promise<void> {
  const dev = project.start(
    'node',
    'node_modules/orion/dist/src/main.js',
    'dev',
    '--apply',
    'node_modules/orion/examples/hello/orion.yaml',
  );
  return withDemo(dev, async (output) => {
    const version = await project.run('npx', 'orion', 'version');
    if (!version.includes('peer-3')) throw new Error(`orion version prints: ${version}`);
    const peers = [...output.matchAll(/^peer-\d .*(http:\S+)$/gm)].map(([, peer]) => peer);
    const said = await project.run('node', programFile, peers.join(','));
    if (said !== 'hello\nNOT_FOUND\n') throw new Error(`the program prints: ${said}`);
  });
}

/** The first commands of the README, in a fresh clone. */
export function tryClone(clone: Project): Promise<void> {
  return withDemo(clone.start('npm', 'start'), async () => {
    const services = await clone.run('node', 'dist/src/main.js', 'get', 'services');
    if (!services.includes('hello')) throw new Error(`orion get services prints: ${services}`);
  });
}

/** Calls `use` once the example of `dev` responds, and then ends it as Ctrl-C does. */
async function withDemo(dev: ChildProcess, use: (output: string) => Promise<void>): Promise<void> {
  let output = '';
  for (const stream of [dev.stdout, dev.stderr]) {
    stream?.setEncoding('utf8').on('data', (part: string) => (output += part));
  }
  const exit = once(dev, 'exit');
  try {
    const summary = until(
      'the cluster runs the example',
      () => {
        const match = /curl (http:\S+)\n/.exec(output);
        if (match === null) throw new Error(output);
        return match[1];
      },
      startMsMax,
    );
    const early = exit.then((): never => {
      throw new Error(`orion dev ended early:\n${output}`);
    });
    const url = await Promise.race([summary, early]);
    // A replica counts as running once its process lives, which may be before it listens.
    const greeting = await until('the example responds', async () => (await fetch(url)).text());
    if (!greeting.includes('Hello')) throw new Error(`the example responds: ${greeting}`);
    await use(output);
  } finally {
    if (dev.pid !== undefined) trySignal(-dev.pid, 'SIGINT');
    await exit;
  }
  // After Ctrl-C, the status of npm is not that of its script.
  if (dev.exitCode !== 0 && dev.spawnfile !== 'npm')
    throw new Error(`orion dev ends with ${dev.exitCode ?? dev.signalCode}:\n${output}`);
}

/** Compiles the program as every kind of TypeScript project does; answers the file that came of it. */
export async function compileProgram(project: Project, compiler: string): Promise<string> {
  writeFileSync(join(project.directory, 'program.ts'), program);
  for (const [module, resolution] of [
    ['esnext', 'bundler'],
    ['node16', 'node16'],
    ['nodenext', 'nodenext'],
  ] as const) {
    const compilerOptions = {
      module,
      moduleResolution: resolution,
      target: 'es2022',
      lib: ['es2023', 'dom'],
      types: ['node'],
      strict: true,
      skipLibCheck: false,
      outDir: 'out',
    };
    writeFileSync(
      join(project.directory, 'tsconfig.json'),
      JSON.stringify({ compilerOptions, files: ['program.ts'] }),
    );
    await project.run('node', compiler, '-p', '.');
  }
  return 'out/program.js';
}
