// Labels the directories of a modelled agent with the version that runs on them, as agent/volumes/versions/recorder.ts does it.

import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import type { VersionSummaries } from '../../../src/model/volumes/version-schema.ts';
import {
  boundedSummaries,
  membersAfterStart,
  parseRecord,
  recordTextOf,
  summarizeMember,
  versionIdOf,
} from '../../../src/model/volumes/versions.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { GroupVersion } from '../../../src/protocol/agent/versions.ts';
import type { Contents, Disk } from './disk.ts';

type Members = GroupVersion['members'];

export const versionOf = ({ record }: Contents): string | undefined => record && versionIdOf(record);

export const summariesOf = (all: readonly Contents[]): VersionSummaries =>
  boundedSummaries(
    all.flatMap(({ record }) =>
      record === undefined
        ? []
        : [[versionIdOf(record), parseRecord(record)?.members.map(summarizeMember) ?? []] as const],
    ),
  );

export class Recorder {
  readonly #disk: Disk;
  /** By uid. */
  readonly #described = new Map<string, { readonly volume: VolumeEpoch; readonly members: Members }>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  onDescription({ volumes, members }: GroupVersion): void {
    for (const volume of volumes) {
      this.#described.set(volume.uid, { volume, members });
      this.#record(volume, members);
    }
  }

  onFirstStart(replica: Assigned): void {
    for (const claim of replica.volumes ?? [])
      if (this.#described.get(claim.uid)?.volume.epoch !== claim.epoch) this.#record(claim, []);
    for (const { volume, members } of this.#described.values()) {
      const own = members.find(({ member }) => member.name === replica.service);
      const { revision = replica.revision } = own ?? {};
      if (own === undefined || revision > replica.revision) continue;
      const started = members.with(members.indexOf(own), { ...own, hasStarted: true });
      this.#record(volume, revision === replica.revision ? started : []);
    }
  }

  /** Without members, the version is unknown. */
  #record(volume: VolumeEpoch, described: Members): void {
    const directory = this.#disk.directories.get(volume.name);
    if (directory === undefined || !this.#disk.has(volume)) return;
    const { data } = directory;
    const members =
      described.length === 0
        ? []
        : membersAfterStart(parseRecord(data.record ?? '')?.members ?? [], described);
    const record = members === undefined ? data.record : recordTextOf(members);
    if (record !== data.record) directory.data = { ...data, record };
  }
}
