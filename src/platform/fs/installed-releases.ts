// The releases on an installed machine: one directory for each build, which never changes while a process uses it. So replicas that
// run on its Node, or load its helpers, keep their files through an upgrade and through `apt remove`.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { type ReleaseInfo, releaseInfoFile, releaseInfoSchema } from '../../model/release.ts';
import { readOr } from '../process/proc-files.ts';
import { bulkTool, run } from '../process/run.ts';
import { makeDirectories } from './directories.ts';
import { removeTree } from './remove-tree.ts';

export const releasesDirectory = '/opt/orion-releases';

export interface Program {
  readonly node: string;
  /** The file that node runs as `orion`. */
  readonly mainFile: string;
}

export const programIn = (release: string): Program => ({
  node: join(release, 'bin/node'),
  mainFile: join(release, 'dist/src/main.js'),
});

/** Undefined for a clone or an npm package. */
export function releaseInfoIn(directory: string): ReleaseInfo | undefined {
  const text = readOr(join(directory, releaseInfoFile));
  return text === '' ? undefined : releaseInfoSchema.parse(JSON.parse(text));
}

export class InstalledReleases {
  readonly directory: string;

  constructor(root = '') {
    this.directory = root + releasesDirectory;
  }

  pathOf(build: string): string {
    return join(this.directory, build);
  }

  /** `fill` puts the files of the release into an empty directory. They get their name only once they are complete and on disk. */
  async add(build: string, fill: (directory: string) => Promise<unknown>): Promise<void> {
    makeDirectories(this.directory);
    fs.chmodSync(this.directory, 0o755);
    const staging = fs.mkdtempSync(join(this.directory, '.staging-')); // Only root can enter it.
    try {
      const staged = join(staging, 'orion');
      fs.mkdirSync(staged);
      await fill(staged);
      await run(['chmod', '-R', 'u=rwX,go=rX,a-s', staged], bulkTool);
      await run(['sync', '--file-system', staged], bulkTool);
      fs.renameSync(staged, this.pathOf(build));
      await run(['sync', this.directory], bulkTool);
    } finally {
      await removeTree(staging);
    }
  }

  /** Removes a release unless a process uses it. */
  async removeUnused(build: string): Promise<void> {
    const path = this.pathOf(build);
    if (!fs.existsSync(path) || isUsed(path)) return;
    // An interrupted removal must not leave half a release under its name.
    const trash = fs.mkdtempSync(join(this.directory, '.trash-'));
    fs.renameSync(path, trash);
    await removeTree(trash);
  }

  /** Removes everything that neither a process nor one of the `kept` programs uses. */
  async prune(kept: readonly Program[]): Promise<void> {
    for (const name of fs.existsSync(this.directory) ? fs.readdirSync(this.directory) : []) {
      if (!kept.some(({ mainFile }) => mainFile.startsWith(`${this.pathOf(name)}/`)))
        await this.removeUnused(name);
    }
  }
}

/** Whether a process has a file of `directory` mapped, in its arguments, or in a variable such as PATH. */
const isUsed = (directory: string): boolean =>
  fs
    .readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .some((pid) =>
      ['cmdline', 'environ', 'maps'].some((file) => readOr(`/proc/${pid}/${file}`).includes(`${directory}/`)),
    );
