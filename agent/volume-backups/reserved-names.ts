// Finds the repository of a volume such as `data` or `config`. restic's rest-server takes these words in a path for the parts of a
// repository, so a new repository on a REST server is named `data_`. No volume can have that name.
//
// Every target is searched under both names, since other REST servers have repositories of earlier releases, and users move a
// repository between a server and its disk.

import { type Restic, ResticFailure } from './restic.ts';

const reserved = /[/:](config|data|index|keys|locks|snapshots)$/;

const causeOf = (error: unknown): ResticFailure['kind'] =>
  error instanceof ResticFailure ? error.kind : undefined;

/** Binds restic to whichever repository `location` stands for. */
export function underEitherName(location: string, resticAt: (location: string) => Restic): Restic {
  if (!reserved.test(location)) return resticAt(location);
  const [plain, marked] = [resticAt(location), resticAt(`${location}_`)];
  const [usual, other] = location.startsWith('rest:') ? [marked, plain] : [plain, marked];
  // rclone's REST server has let earlier releases create `data`, but never finds its keys. So that has no backups.
  const unusable = /^rest:.*\/data$/.test(location) ? ['missing', 'password'] : ['missing'];
  return (args, call) =>
    usual(args, call).catch((first: unknown) => {
      if (causeOf(first) !== 'missing' || args[0] === 'init') throw first;
      return other(args, call).catch((second: unknown) => {
        throw unusable.includes(causeOf(second) ?? '') ? first : second;
      });
    });
}
