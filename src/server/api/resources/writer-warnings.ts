// The warnings of an apply about several writers on one volume or directory (src/model/volumes/writers.ts).

import type { Manifest } from '../../../model/command.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { sharedDirectoryOf, writersWarningsOf } from '../../../model/volumes/writers.ts';
import { rowsOf } from '../../control/volumes/operation-rows.ts';
import type { View } from '../../state/view.ts';

/** `view`: the state after the apply. */
export function volumeWriterWarnings(view: View, manifests: readonly Manifest[]): readonly string[] {
  const names = new Set(manifests.flatMap(programsIn).flatMap(({ spec }) => volumeNamesOf(spec)));
  return [...names].flatMap((name) => {
    const volume = view.table('volume').get(name);
    return volume === undefined ? [] : writersWarningsOf(volume, rowsOf(view));
  });
}

export const directoryWriterWarnings = (manifests: readonly Manifest[]): readonly string[] =>
  manifests
    .flatMap(({ services }) => services)
    .flatMap(({ name, spec }) => {
      const directory = (spec.scale?.max ?? spec.replicas) > 1 ? sharedDirectoryOf(spec) : undefined;
      return directory === undefined
        ? []
        : `replicas of service "${name}" that run on one node all write to ${directory}, which corrupts the data of most programs: set placement.apart, or mark the mount as shared if that is intended`;
    });
