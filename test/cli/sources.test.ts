// `source` and `envFile` in manifests of the command line, with a cluster that keeps what it is sent.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { applyFiles } from '../../src/cli/commands/services/apply.ts';
import { redeploy } from '../../src/cli/dev/redeploying.ts';
import type { OrionClient } from '../../src/client/index.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { unpackArchive } from '../../src/platform/tar/tar.ts';
import { ManifestFiles } from '../../src/project/manifest-file.ts';
import { like } from '../wording.ts';

let directory = '';
const write = (name: string, text: string): void => writeFileSync(join(directory, name), text);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'orion-sources-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  write('server.js', 'one');
});

const manifestOf = (...services: readonly string[]): string =>
  `apiVersion: orion/v1\nkind: Config\nmetadata: { name: app }\nspec:\n  services:\n${services
    .map((fields, at) => `    - { name: web-${at}, entry: server.js, ${fields} }\n`)
    .join('')}`;

const readFiles = (): Promise<ManifestFiles> =>
  ManifestFiles.read([join(directory, 'orion.yaml')], { ...process, env: {} });

const specsOf = async (...services: readonly string[]) => {
  write('orion.yaml', manifestOf(...services));
  const files = await readFiles();
  files.release();
  return files.manifests.flatMap((manifest) => manifest.services.map(({ spec }) => spec));
};

/** A cluster that keeps archives by their digest. */
class FakeCluster {
  readonly archives = new Map<string, Buffer>();
  readonly applied: string[] = [];
  readonly client = {
    archiveStatus: (digest: string) => Promise.resolve({ digest, state: 'absent', received: 0 }),
    uploadArchive: async ({ digest, bytes, read }: Parameters<OrionClient['uploadArchive']>[0]) => {
      const parts: Uint8Array[] = [];
      for await (const part of read(0)) parts.push(part);
      const archive = Buffer.concat(parts);
      expect(`sha256:${createHash('sha256').update(archive).digest('hex')}`).toBe(digest);
      expect(archive.length).toBe(bytes);
      this.archives.set(digest, archive);
    },
    apply: (text: string) => {
      this.applied.push(text);
      return Promise.resolve({ status: 'accepted', resourceVersion: '1', changes: [] });
    },
  } as unknown as OrionClient;

  /** Names of the files in the archive that `digest` names. */
  async filesIn(digest: string | undefined): Promise<readonly string[]> {
    const out = mkdtempSync(join(directory, 'out-'));
    const archive = this.archives.get(digest ?? '') ?? Buffer.of();
    await unpackArchive(
      (async function* () {
        yield archive;
      })(),
      out,
      { bytesMax: 1e9, entriesMax: 1e5 },
    );
    return readdirSync(out).toSorted();
  }
}

test('an apply uploads the folder without its manifest, a dry run uploads nothing, and only a changed file changes the digest', async () => {
  const cluster = new FakeCluster();
  mkdirSync(join(directory, '.git'));
  write('orion.yaml', manifestOf('source: .', 'source: ./'));
  const files = await readFiles();
  await applyFiles(cluster.client, files, { dryRun: true, prune: false, stderr: process.stderr });
  expect(cluster.archives.size).toBe(0);
  await applyFiles(cluster.client, files, { dryRun: false, prune: false, stderr: process.stderr });
  const [digest] = cluster.archives.keys();
  expect(cluster.archives.size).toBe(1);
  expect(await cluster.filesIn(digest)).toEqual(['server.js']);
  expect(cluster.applied[1]).toContain(`"source":{"digest":"${digest}","bytes":2048}`);
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  write('server.js', 'one');
  expect((await specsOf('source: ., replicas: 5'))[0]?.source?.digest).toBe(digest);
  write('server.js', 'two');
  expect((await specsOf('source: .'))[0]?.source?.digest).not.toBe(digest);
  const written = `source: { digest: "${digest}", bytes: 2048 }`;
  expect((await specsOf(written))[0]).toMatchObject({ path: '/', source: { digest, bytes: 2_048 } });
});

test('packages that are neither sent nor installed are a warning, and files with variables stay here', async () => {
  write('package.json', '{"dependencies": {"express": "5"}}');
  write('.env', 'PASSWORD=x');
  write('orion.yaml', manifestOf('source: ., envFile: .env', 'source: ., build: npm ci'));
  const files = await readFiles();
  expect(files.mistakes.map(({ told }) => told)).toEqual([
    like('service "web-0", source: node_modules … build: npm ci --omit=dev'),
  ]);
  const cluster = new FakeCluster();
  await applyFiles(cluster.client, files, { dryRun: false, prune: false, stderr: process.stderr });
  expect(await cluster.filesIn([...cluster.archives.keys()][0])).toEqual(['package.json', 'server.js']);
  mkdirSync(join(directory, 'node_modules'));
  write('node_modules/a.js', '');
  expect((await readFiles()).mistakes).toEqual([]);
});

test('a file that changes before it is uploaded ends the apply, and is named', async () => {
  write('orion.yaml', manifestOf('source: .'));
  const files = await readFiles();
  write('server.js', 'three');
  const cluster = new FakeCluster();
  const applying = applyFiles(cluster.client, files, { dryRun: false, prune: false, stderr: process.stderr });
  await expect(applying).rejects.toThrow(`${join(directory, 'server.js')} changed while it was packed`);
  expect(cluster.applied).toEqual([]);
});

test('what cannot be packed is told with the line of the manifest', async () => {
  symlinkSync('/etc', join(directory, 'etc'));
  await expect(specsOf('path: /srv', 'source: .')).rejects.toThrow(
    /orion\.yaml:7: spec\.services\[1\]\.source: .* cannot be packed: etc: its target \/etc is absolute/,
  );
  await expect(specsOf('source: nowhere')).rejects.toThrow(
    /:6: spec\.services\[0\]\.source: cannot read the directory/,
  );
  mkdirSync(join(directory, 'empty'));
  await expect(specsOf('source: empty')).rejects.toThrow('empty holds no files');
});

test('a revision of a git repository is packed as it was committed, whatever its .gitignore says', async () => {
  const repository = join(directory, 'repository');
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['-C', repository, '-c', 'user.name=a', '-c', 'user.email=a@b.c', ...args], {
      encoding: 'utf8',
    });
  mkdirSync(repository);
  git('init', '-q', '-b', 'main');
  writeFileSync(join(repository, '.gitignore'), 'built.js\n');
  writeFileSync(join(repository, 'built.js'), '1');
  git('add', '-f', '.');
  git('commit', '-qm', 'first');
  git('tag', 'v1');
  const first = git('rev-parse', 'HEAD').trim();
  writeFileSync(join(repository, 'built.js'), '2');
  git('commit', '-qam', 'second');
  const [main, tag, short] = await specsOf(
    'source: "repository#main"',
    'source: "repository#v1"',
    `source: "file://${repository}#${first.slice(0, 8)}"`,
  );
  expect(tag?.source).toEqual({ ...short?.source, git: { url: 'repository', commit: first } });
  expect(short?.source?.git?.url).toBe(`file://${repository}`);
  expect(main?.source?.digest).not.toBe(tag?.source?.digest);
  const cluster = new FakeCluster();
  vi.stubEnv('TMPDIR', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  const files = await readFiles();
  await applyFiles(cluster.client, files, { dryRun: false, prune: false, stderr: process.stderr });
  expect(await cluster.filesIn(tag?.source?.digest)).toEqual(['.gitignore', 'built.js']);
  expect(readdirSync(directory).filter((name) => name.startsWith('orion-git-'))).toEqual([]);
  await expect(specsOf('source: "repository#v2"')).rejects.toThrow('has no branch, tag or commit "v2"');
  await expect(specsOf('source: "repository#abcdef12"')).rejects.toThrow(
    'has no branch, tag or commit "abcdef12"',
  );
  await expect(specsOf('source: "nowhere.git"')).rejects.toThrow(
    /spec\.services\[0\]\.source: cannot fetch .*nowhere\.git/,
  );
});

test('envFile: variables of the file are those of the service, and `env` takes precedence', async () => {
  write('.env', 'A=file\nB="file"\n');
  write('more.env', 'B=more');
  const [one, two] = await specsOf('envFile: .env, env: { A: own }', 'envFile: [.env, more.env]');
  expect([one?.env, two?.env]).toEqual([
    { A: 'own', B: 'file' },
    { A: 'file', B: 'more' },
  ]);
  expect(Object.keys(one ?? {})).not.toContain('envFile');
  write('.env', 'A');
  await expect(specsOf('envFile: .env')).rejects.toThrow(
    /orion\.yaml:6: spec\.services\[0\]\.envFile: .*\.env:1: write it as/,
  );
  await expect(specsOf('envFile: no.env')).rejects.toThrow(
    /spec\.services\[0\]\.envFile: cannot read .*no\.env/,
  );
});

test('over the API, folders and files of the client are errors that say what to send', () => {
  const parse = (): unknown => parseManifests(manifestOf('source: ., envFile: .env'), 'yaml');
  const messages = [/upload its archive/, /only the command line reads files/];
  expect(parse).toThrow(
    expect.objectContaining({
      issues: messages.map(
        (message) => expect.objectContaining({ message: expect.stringMatching(message) as string }) as object,
      ),
    }),
  );
});

test('edits are applied once nothing changes any more, and a failure ends nothing', async () => {
  write('orion.yaml', manifestOf('source: ., envFile: .env'));
  write('.env', '');
  const files = await readFiles();
  const stop = new AbortController();
  const told: string[] = [];
  const steps = [
    () => write('server.js', 'next'),
    () => rmSync(join(directory, '.env')),
    () => write('new.js', ''),
    () => stop.abort(),
  ];
  const next = (): void => steps.shift()?.();
  const versions = () => files.versions();
  const applied = await versions();
  next();
  await redeploy({
    versions,
    applied,
    apply: (changed) => {
      told.push(changed.replace(/^.*\//, ''));
      next();
      return Promise.resolve();
    },
    signal: stop.signal,
  });
  expect(told).toEqual(['server.js', '.env', 'new.js']);
  expect(existsSync(join(directory, '.env'))).toBe(false);
});
