// Imported ecosystem files and Procfiles, and detected projects, run and respond.

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { copyOfCase, folderWith } from '../importing/folder.ts';
import { AppLab, canRunApps } from './app-lab.ts';

describe.skipIf(!canRunApps)('programs from a directory', () => {
  let lab: AppLab;
  beforeAll(async () => {
    lab = await AppLab.start();
  });
  afterAll(() => lab.close());

  async function run(directory: string, ...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await lab.orionIn(directory, ...args);
    if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  async function deploy(name: string, file: string): Promise<string> {
    const directory = copyOfCase(name);
    writeFileSync(join(directory, 'orion.yaml'), await run(directory, 'import', file));
    await run(directory, 'apply', '-f', 'orion.yaml', '--wait', '--timeout', '9m');
    return directory;
  }

  /** Two cases have a service of this name. */
  const deleteWeb = async (): Promise<void> => void (await lab.orion('delete', 'service', 'web', '--yes'));

  const responseAt = (port: number): Promise<string> =>
    lab.cluster.until(`port ${port} responds`, () =>
      lab.fetch(lab.stranger, `http://${lab.node.box.address}:${port}/`),
    );

  /** Replaces the packages of a case by local ones, since no registry is reachable. `vite build` writes `files`. */
  function fakeTools(
    directory: string,
    names: readonly string[],
    files: Readonly<Record<string, string>>,
  ): void {
    const script = Object.entries(files).map(
      ([file, text]) => `mkdir -p $(dirname ${file}); echo '${text}' > ${file}`,
    );
    const devDependencies = Object.fromEntries(names.map((name) => [name, `file:tools/${name}`]));
    for (const name of names) {
      const tool = join(directory, 'tools', name);
      mkdirSync(tool, { recursive: true });
      writeFileSync(join(tool, 'package.json'), JSON.stringify({ name, version: '1.0.0', bin: 'run' }));
      writeFileSync(join(tool, 'run'), ['#!/bin/sh', ...script].join('\n'), { mode: 0o755 });
    }
    const description = { name: 'club', type: 'module', scripts: { build: 'vite build' }, devDependencies };
    writeFileSync(join(directory, 'package.json'), JSON.stringify(description));
    writeFileSync(join(directory, '.npmrc'), 'offline=true\naudit=false\n');
  }

  test.each([
    ['30-pm2-build', 'ecosystem.config.js', 8130, 'built'],
    ['31-pm2-script', 'ecosystem.config.js', 8131, 'hello'],
    ['33-pm2-dotenv', 'ecosystem.config.js', 8133, 'hi'],
    ['34-pm2-default-port', 'ecosystem.config.js', 8134, 'hello'],
  ])('%s responds', async (name, file, port, body) => {
    await deploy(name, file);
    expect(await responseAt(port)).toBe(body);
  });

  test('40-procfile-python responds', async () => {
    onTestFinished(deleteWeb);
    await deploy('40-procfile-python', 'Procfile');
    expect(await responseAt(5000)).toBe('own packages');
  });

  test('35-pm2-cron runs as a job, after orion start', async () => {
    const directory = copyOfCase('35-pm2-cron');
    await run(directory, 'start', '.');
    expect(await run(directory, 'run', 'tidy', '-f')).toContain('tidied');
  });

  test('36-pm2-invalid runs', async () => {
    await deploy('36-pm2-invalid', 'ecosystem.config.js');
    expect(await lab.cluster.untilRuns('portal', 1)).toHaveLength(1);
  });

  test('50-init serves the site that its build makes', async () => {
    const directory = copyOfCase('50-init');
    fakeTools(directory, ['vite'], { 'dist/index.html': 'album' });
    const before = readdirSync(directory);
    await run(directory, 'init');
    expect(readdirSync(directory).filter((name) => !before.includes(name))).toEqual([
      '.orion.schema.json',
      'orion.yaml',
    ]);
    onTestFinished(deleteWeb);
    await run(directory, 'apply', '-f', 'orion.yaml', '--wait');
    const [replica] = await lab.cluster.untilRuns('web', 1);
    expect(await lab.fetch(lab.node.box, `http://127.0.0.1:${replica?.status.ports['http']}/`)).toBe(
      'album\n',
    );
  });

  test('a single file responds on the port of `--port`', async () => {
    const server = 'require("http").createServer((_, it) => it.end("single")).listen(process.env.PORT)';
    await run(folderWith({ 'app.js': server }), 'start', 'app.js', '--port', '3000');
    expect(await responseAt(3000)).toBe('single');
  });

  test('51-start-server-framework runs the server that its build makes, also with NODE_ENV=production', async () => {
    const directory = copyOfCase('51-start-server-framework');
    const server =
      'import http from "http"; http.createServer((_, it) => it.end("club")).listen(process.env.PORT)';
    fakeTools(directory, ['vite', '@sveltejs/kit', '@sveltejs/adapter-node'], { 'build/index.js': server });
    await run(directory, 'start', '.', '--port', '8151', '-e', 'NODE_ENV=production');
    expect(await responseAt(8151)).toBe('club');
  });
});
