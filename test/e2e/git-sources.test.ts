// Git LFS, submodules and force-added files, in checkouts and in directories.

import * as fs from 'node:fs';
import { join, relative } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkOutInto } from '../../src/platform/git/checkout.ts';
import { gitIn } from '../../src/platform/git/git.ts';
import { listSource, packSource } from '../../src/platform/tar/packed-source.ts';
import { ignoreFiles, isSent } from '../../src/project/sent-files.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { hasLfs, Repository, temporaryDirectory } from '../agent/git/repository.ts';

const textOf = (file: string): string => fs.readFileSync(file, 'utf8');
const options = { fileNames: ignoreFiles.directory, textOf };

const lfsFiles = {
  '.gitattributes': '*.bin filter=lfs -text\n',
  'data/model.bin': `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 7\n`,
};

async function checkedOut(url: string, file: string): Promise<string> {
  const directory = temporaryDirectory();
  await checkOutInto(directory, { url, revision: 'main' });
  expect(await gitIn(directory)('ls-files', '--others')).toBe('');
  return textOf(join(directory, file));
}

const filesIn = async (directory: string): Promise<readonly string[]> =>
  [...(await listSource(directory, options)).versions().keys()].map((file) => relative(directory, file));

test('a directory has the files of `git add -f`, unless .orionignore lists them', async () => {
  const shop = new Repository({
    '.gitignore': 'dist\n*.log\n',
    '.orionignore': 'private.log\n',
    'web/dist/js/app.js': '',
    'web/dist/js/app.map': '',
    'web/kept.log': '',
    'web/other.log': '',
    'web/private.log': '',
  });
  shop.git('add', '-f', 'web/dist/js/app.js', 'web/kept.log', 'web/private.log');
  expect(await filesIn(shop.path)).toEqual([
    '.gitignore',
    '.orionignore',
    'web/dist/js/app.js',
    'web/kept.log',
  ]);
  expect(await filesIn(join(shop.path, 'web'))).toEqual(['dist/js/app.js', 'kept.log']);
  expect(isSent(shop.path, join(shop.path, 'web/dist/js/app.js'))).toBe(true);
});

test('a directory may have an empty submodule, but an LFS pointer only if .orionignore lists it', async () => {
  const shop = new Repository(lfsFiles);
  await expect(packSource(join(shop.path, 'data'), options)).rejects.toThrow(
    'model.bin is a Git LFS pointer',
  );
  shop.git('submodule', 'add', new Repository({ 'a.css': '' }).path, 'theme');
  shop.commit({ '.orionignore': 'data' });
  expect(await filesIn(shop.path)).toContain('theme/a.css');
  shop.git('submodule', 'deinit', 'theme');
  await expect(packSource(shop.path, options)).resolves.toBeDefined();
});

test.skipIf(!hasLfs)('a checkout has the content of LFS files, also in submodules, or fails', async () => {
  const models = new Repository({});
  models.git('lfs', 'install', '--local');
  models.commit({ ...lfsFiles, 'data/model.bin': 'weights', '.lfsconfig': '[lfs]\nfetchexclude = *\n' });
  expect(models.git('show', 'HEAD:data/model.bin')).toContain('oid sha256:');
  for (const url of [models.path, `${models.path}/.git`, `file://${models.path}`])
    expect(await checkedOut(url, 'data/model.bin')).toBe('weights');

  const shop = new Repository({});
  shop.git('submodule', 'add', models.path, 'models');
  shop.commit();
  fs.cpSync(join(models.path, '.git/lfs'), join(shop.path, '.git/modules/models/lfs'), { recursive: true });
  expect(await checkedOut(shop.path, 'models/data/model.bin')).toBe('weights');

  await expect(checkedOut(new Repository(lfsFiles).path, '')).rejects.toThrow(
    'cannot get data/model.bin from Git LFS',
  );
});

test('without git-lfs, the error names it', async () => {
  const { path } = new Repository(lfsFiles);
  const programs = temporaryDirectory();
  fs.symlinkSync(findProgram('git') ?? '', join(programs, 'git'));
  vi.stubEnv('PATH', programs);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(checkedOut(path, '')).rejects.toThrow(/data\/model\.bin .*git-lfs is not installed/);
});

test('the password in the URL of a source is not sent over HTTP', async () => {
  await expect(checkedOut('http://ada:hunter2@git.invalid/a.git', '')).rejects.toThrow(
    'unencrypted to http://git.invalid/a.git',
  );
});

test('a submodule comes from its local clone or its server, but a remote repository cannot name a local one', async () => {
  const theme = new Repository({ 'a.css': 'pinned' });
  const shop = new Repository({});
  shop.git('submodule', 'add', theme.path, 'my theme');
  shop.commit();
  theme.commit({ 'a.css': 'later' });
  await expect(checkedOut(await shop.serve(), '')).rejects.toThrow(/submodule my theme: .* must be an https/);

  shop.git('submodule', 'set-url', 'my theme', await theme.serve());
  shop.commit();
  expect(await checkedOut(await shop.serve(), 'my theme/a.css')).toBe('pinned');

  fs.writeFileSync(join(shop.path, 'my theme/a.css'), 'not pushed');
  shop.git('-C', 'my theme', 'commit', '--all', '--message', 'Edit');
  shop.commit();
  expect(await checkedOut(`${shop.path}/.git`, 'my theme/a.css')).toBe('not pushed');

  shop.commit({ '.gitmodules': '' });
  expect(await checkedOut(shop.path, '.gitmodules')).toBe('');
});
