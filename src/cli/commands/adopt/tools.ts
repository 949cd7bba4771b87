// Backup tools and file managers, which mount the data of other projects and would tie them together. Pure.
//
// T1. A tool goes on seeing a converted path. A volume of the engine either stays on the machine, or the plan warns that the tool
//     will see outdated data. So a wrong guess here costs a failover or a needless warning, but hides nothing.
//
// A tool is recognised by its name, or because it mounts the directory of another project, or all data of two. Any other
// program keeps the data that it mounts on the host. A dashboard that mounts their parent to show the use of a disk stays
// under Compose, too.

import type { Neighbours } from '../../../importing/other-users.ts';
import { PathIndex } from '../../../lib/path-index.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import { dataOf, isBelow, isVariant, type Mounted, mountsOf, overlaps, type Place } from './data.ts';
import { isInCluster, type Subject } from './relations.ts';

const backupTools = /backup|restic|backrest|borg|kopia|duplica(?:ti|cy|ity)|rsnapshot|zerobyte/;
const fileManagers = /filebrowser|filestash|filegator|cloudcmd|tinyfilemanager|nextexplorer/;
/** These work on the files of other apps, however much of their data that is. */
const mediaApps = /arr$|jellyfin|plex|emby|torrent|transmission|deluge|sabnzbd|nzbget|samba|syncthing/;

/** These show how full a disk is, and read no files. */
const meters =
  /^(?:beszel-agent|cadvisor|dashdot|glances?|homarr|homepage|netdata|node[-_]exporter|telegraf)$/;
const isMeter = ({ image }: Mounted): boolean => meters.test(image);

const isBackup = ({ image, service }: Mounted, { name }: Subject): boolean =>
  [name, service, image].some((one) => backupTools.test(one));

/** Whether the app of `place` can leave without `mount`: it is above that data, or a backup only reads it, or a meter measures it. */
const watches = (mount: Mounted, owner: Subject, { path }: Place): boolean =>
  isBelow(path, mount.path) ||
  (mount.isReadOnly &&
    (isBackup(mount, owner) ? overlaps(path, mount.path) : isMeter(mount) && path === mount.path));

type Data = PathIndex<{ readonly subject: Subject; readonly place: Place }>;

/** The data of other projects that `mount` watches. */
const watchedBy = (mount: Mounted, owner: Subject, data: Data): ReturnType<Data['around']> =>
  data.around(mount.path).filter(({ subject, place }) => subject !== owner && watches(mount, owner, place));

/** A program without a known name must mount the directory of another project, or all data of two. */
function isOfTool(mount: Mounted, owner: Subject, data: Data): boolean {
  const watched = isInCluster(owner) ? [] : watchedBy(mount, owner, data);
  const covered = [...new Set(watched.map(({ subject }) => subject))];
  if (covered.length === 0) return false;
  if (isBackup(mount, owner) || fileManagers.test(mount.image)) return true;
  if (mount.isSystem || mediaApps.test(mount.image)) return false;
  if (isMeter(mount) && mount.isReadOnly) return true;
  const parents = mountsOf(owner).filter(({ service }) => service === mount.service);
  const isCovered = ({ path }: Place): boolean => parents.some((one) => isBelow(path, one.path));
  return (
    covered.some(({ draft }) => draft !== undefined && isBelow(draft.directory, mount.path)) ||
    covered.filter((one) => dataOf(one).every(isCovered)).length > 1
  );
}

export class Tools {
  readonly #all: readonly Subject[];
  readonly #data: Data;
  readonly #mounts: ReadonlySet<Mounted>;

  constructor(all: readonly Subject[]) {
    this.#all = all;
    this.#data = new PathIndex(
      all.flatMap((subject) => dataOf(subject).map((place) => ({ subject, place }))),
      ({ place }) => place.path,
    );
    this.#mounts = new Set(
      all.flatMap((one) => mountsOf(one).filter((mount) => isOfTool(mount, one, this.#data))),
    );
  }

  isTool(subject: Subject): boolean {
    return mountsOf(subject).some((mount) => this.#mounts.has(mount));
  }

  /** The mounts of `other` that keep what they reach of `subject` on the machine. */
  claims(other: Subject, subject: Subject): readonly Mounted[] {
    const isWatching = (mount: Mounted): boolean =>
      this.#mounts.has(mount) &&
      dataOf(subject).every((place) => !isWithin(mount.path, [place.path]) || watches(mount, other, place));
    return mountsOf(other).filter((mount) => !mount.isSystem && !isWatching(mount));
  }

  neighboursOf(subject: Subject): Neighbours {
    const others = this.#all.filter((one) => one !== subject && !isVariant(one, [subject]));
    return this.among(others, (one) => this.claims(one, subject));
  }

  /** Without `claimsOf`, all mounts count but those of tools and of the system. */
  among(
    others: readonly Subject[],
    claimsOf = (one: Subject): readonly Mounted[] =>
      mountsOf(one).filter((mount) => !mount.isSystem && !this.#mounts.has(mount)),
  ): Neighbours {
    return {
      tools: others
        .filter((one) => this.isTool(one))
        .flatMap(({ project }) => project.containers.map(({ name }) => name)),
      mounts: others.flatMap((one) =>
        claimsOf(one).flatMap(({ path: source, volume, isReadOnly }) =>
          volume === undefined ? { project: one.name, source, isWritable: !isReadOnly } : [],
        ),
      ),
    };
  }

  /** T1. A mount of `/` or of the engine's directory keeps nothing on the machine, so it gets the warning, too. */
  warningOf(subject: Subject, isTaken: (other: Subject) => boolean): string | undefined {
    const mounts = mountsOf(subject).filter(
      (one) => !isMeter(one) && (this.#mounts.has(one) || one.isSystem),
    );
    const lost = new Set(
      mounts
        .flatMap((mount) => watchedBy(mount, subject, this.#data))
        .flatMap((one) => (one.place.volume !== undefined && isTaken(one.subject) ? one.subject.name : [])),
    );
    if (lost.size === 0) return undefined;
    const [backups, files] = ['back up with x-orion.backup', 'reach files with `orion cp`'];
    const replacement = mounts.every((one) => isBackup(one, subject))
      ? backups
      : mounts.every(({ image }) => fileManagers.test(image))
        ? files
        : `${backups}, and ${files}`;
    return `${subject.name} will see only outdated files in the engine's volumes of ${[...lost].sort().join(', ')}: ${replacement} instead`;
  }
}
