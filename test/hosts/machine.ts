// A box as users find it when they install orion: with a name, users, folders of its own, and services that start when it is switched on.
//
// M1. Files outside of /tmp and /usr are those of the box. What is installed there never reaches the real machine.
// M2. `systemctl` is a stand-in (systemctl-main.ts) that runs what the units say, as the user that they name.

import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Outcome } from '../cli/terminal.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import type { Box } from './box.ts';

const ownFolders = ['etc', 'home', 'opt', 'run', 'var'];

/** Of the user and the group. */
export const annId = 1_000;

/** In namespaces of its own: names the machine $0, puts the folders of $1 in place, and runs the rest. */
const enter = `hostname "$0"; root="$1"; shift
for folder in ${ownFolders.join(' ')}; do mount --bind "$root/$folder" "/$folder" || exit 1; done
cd /home/ann && exec env -u NODE_EXTRA_CA_CERTS SUDO_USER=ann SUDO_UID=${annId} SUDO_GID=${annId} HOME=/home/ann PATH="$root/bin:$PATH" "$@"`;

export class Machine {
  readonly box: Box;
  readonly #root: string;

  constructor(box: Box) {
    this.box = box;
    this.#root = join(box.directory, 'disk');
    this.format();
  }

  /** Puts an empty disk into the box, with a fresh system. Nothing runs there. */
  format(): void {
    rmSync(this.#root, { recursive: true, force: true });
    for (const directory of [
      ...ownFolders,
      'bin',
      'home/ann',
      'run/systemd/system',
      'etc/systemd/system',
      'var/lib',
    ]) {
      mkdirSync(join(this.#root, directory), { recursive: true });
    }
    const files = {
      passwd: `root:x:0:0:root:/root:/bin/sh\nann:x:${annId}:${annId}::/home/ann:/bin/sh\n`,
      group: `root:x:0:\nann:x:${annId}:\nnogroup:x:65534:\n`,
      shadow: 'root:*:1::::::\n',
      gshadow: 'root:*::\n',
      'login.defs': 'SYS_UID_MIN 100\nSYS_UID_MAX 999\nSYS_GID_MIN 100\nSYS_GID_MAX 999\n',
      'nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files\n',
      hosts: `127.0.0.1 localhost\n127.0.1.1 ${this.box.name}\n`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.#root, 'etc', name), text);
    if (existsSync('/etc/pam.d')) cpSync('/etc/pam.d', join(this.#root, 'etc/pam.d'), { recursive: true });
    chownSync(join(this.#root, 'home/ann'), annId, annId);
    this.#program('orion', mainFile);
    this.#program('systemctl', join(projectRoot, 'dist/test/hosts/systemctl-main.js'));
  }

  #program(name: string, file: string): void {
    const path = join(this.#root, 'bin', name);
    writeFileSync(path, `#!/bin/sh\nexec "${process.execPath}" "${file}" "$@"\n`);
    chmodSync(path, 0o755);
  }

  /** Writes a file that every user can read. */
  put(path: string, text: string): void {
    const file = join(this.#root, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** Id of the user that has the file. */
  ownerOf(path: string): number {
    return statSync(join(this.#root, path)).uid;
  }

  /** Names of what is in these folders. */
  files(...directories: readonly string[]): readonly string[] {
    return directories.flatMap((directory) => readdirSync(join(this.#root, directory)));
  }

  /** What ann types at this box behind `sudo`. */
  type(line: string): Promise<Outcome> {
    const inside = ['-c', enter, this.box.name, this.#root, 'sh', '-c', line];
    return this.box.run('unshare', ['--mount', '--uts', 'sh', ...inside]);
  }

  /** Pulls the power cord. */
  crash(): Promise<void> {
    return this.box.crash();
  }

  /** Switches it on again. */
  async boot(): Promise<void> {
    this.box.boot();
    rmSync(join(this.#root, 'run/units'), { recursive: true, force: true });
    await this.type('systemctl boot');
  }
}
