// Carries out the leader's orders for an upgrade of this machine.
//
// U1. Nothing of a tarball is unpacked or run before it matches the digest in the order, which comes from the committed request.
// U2. The record is durable before the switch starts, so no agent switches twice for one order.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { type UpgradeOrder, type UpgradeReport, upgradeTextChars } from '../../src/model/upgrade.ts';
import { version } from '../../src/model/version.ts';
import { buildOf } from '../../src/platform/build.ts';
import { readDiskSpaceSync } from '../../src/platform/fs/disk-space.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { InstalledReleases, programIn, releaseInfoIn } from '../../src/platform/fs/installed-releases.ts';
import { builtPath, helperPath } from '../../src/platform/helper-programs.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { quickTool, run } from '../../src/platform/process/run.ts';
import { readWhole, writeWhole } from '../files.ts';
import type { SharedParts } from '../shared-parts.ts';
import { fetchArchive } from '../sources/fetching.ts';
import { confirmationFile, switchFile, type SwitchRecord, switchSchema } from './record.ts';

type UpgraderOptions = Pick<SharedParts, 'directory' | 'archives' | 'credentials'>;

type Target = SwitchRecord['to'];

const switchUnit = 'orion-upgrade.service';
const downloadMs = 600_000;
const commandLimits = { ...quickTool, timeoutMs: 300_000 };
/** For the unpacked release, and so that the peer's log keeps room on the same disk. */
const freeBytesMin = 1024 ** 3;

const own: Target = { build: buildOf(version), node: process.execPath, mainFile: builtPath('src/main.js') };

/** systemd removes the file when the unit has ended. */
const isSwitching = (): boolean => fs.existsSync(`/run/systemd/transient/${switchUnit}`);

export class Upgrader {
  readonly #options: UpgraderOptions;
  #work:
    | { readonly id: string; busy?: 'preparing' | 'switching'; target?: Target; failure?: string }
    | undefined;

  constructor(options: UpgraderOptions) {
    this.#options = options;
  }

  onOrder(order: UpgradeOrder | undefined): UpgradeReport {
    const facts = { build: own.build, arch: process.arch };
    try {
      return { ...facts, state: this.#advance(order) };
    } catch (error) {
      return { ...facts, state: 'failed', problem: messageOf(error).slice(0, upgradeTextChars) };
    }
  }

  #advance(order: UpgradeOrder | undefined): UpgradeReport['state'] {
    const { directory } = this.#options;
    if (order?.step === 'confirm' && order.build === own.build)
      replaceFile(confirmationFile(directory), order.id);
    if (this.#work?.busy !== undefined) return this.#work.busy;
    if (isSwitching()) return 'switching';
    if (order?.build === own.build) return 'idle';
    this.#assertInstalled();
    if (order === undefined) return 'idle';
    const { target, failure } = this.#work?.id === order.id ? this.#work : {};
    if (failure !== undefined) throw new Error(failure);
    const last = readWhole(switchFile(directory), switchSchema);
    if (last?.id === order.id)
      throw new Error(`${last.failure ?? 'the switch was interrupted'}; it runs ${own.build} again`);
    if (target === undefined) return this.#begin(order, 'preparing', this.#prepare(order, last));
    return order.step === 'prepare'
      ? 'prepared'
      : this.#begin(order, 'switching', this.#switch(order, target));
  }

  #assertInstalled(): void {
    if (this.#options.credentials.current === undefined)
      throw new Error('only agents of a secure cluster accept releases');
    if (process.getuid?.() !== 0 || !readOr('/proc/self/cgroup').includes('/orion-agent.service'))
      throw new Error('its agent does not run as root in orion-agent.service, so upgrade it there');
  }

  #begin(
    { id }: UpgradeOrder,
    busy: 'preparing' | 'switching',
    work: Promise<Target>,
  ): UpgradeReport['state'] {
    this.#work = { id, busy };
    work.then(
      (target) => (this.#work = { id, target }),
      (error: unknown) => (this.#work = { id, failure: messageOf(error) }),
    );
    return busy;
  }

  async #prepare({ build, archive }: UpgradeOrder, last: SwitchRecord | undefined): Promise<Target> {
    const releases = new InstalledReleases();
    const path = releases.pathOf(build);
    if (archive !== undefined) {
      await releases.removeUnused(build); // It may be from another tarball.
      if (!fs.existsSync(path))
        await releases.add(build, (staged) => this.#unpack({ build, archive }, staged));
    }
    const target =
      archive === undefined && last?.from.build === build ? last.from : { build, ...programIn(path) };
    if (!fs.existsSync(target.mainFile))
      throw new Error(`${build} is no longer on its disk: upgrade with its tarball`);
    await run([target.node, target.mainFile, '--version'], commandLimits);
    return target;
  }

  async #unpack(
    { build, archive }: { readonly build: string; readonly archive: NonNullable<UpgradeOrder['archive']> },
    staged: string,
  ): Promise<void> {
    if (readDiskSpaceSync(staged).freeBytes < freeBytesMin)
      throw new Error('a release needs 1 GiB of free space in /opt');
    const file = join(staged, '../release.tar.gz');
    await fetchArchive(archive, file, {
      archives: this.#options.archives,
      signal: AbortSignal.timeout(downloadMs),
    }); // U1
    await run(['tar', '-xzf', file, '-C', staged, '--strip-components=1', '--no-same-owner'], commandLimits);
    if (releaseInfoIn(staged)?.build !== build) throw new Error(`the tarball does not contain ${build}`);
  }

  async #switch({ id }: UpgradeOrder, to: Target): Promise<Target> {
    const { directory } = this.#options;
    writeWhole(switchFile(directory), { id, from: own, to } satisfies SwitchRecord); // U2
    await run(
      ['systemd-run', `--unit=${switchUnit}`, '--collect', own.node, helperPath('releaseSwitch'), directory],
      commandLimits,
    );
    return to;
  }
}
