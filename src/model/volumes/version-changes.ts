// What a restore changes besides the data, to give an app the version that has run on it. Loads without zod.

import type { Commit } from '../commit.ts';
import type { ImageId } from '../services/image-pin.ts';
import type { ImageVariant } from '../services/stored-image.ts';
import type { VolumeOperation } from './status-schema.ts';

/** The leader has validated it like a manifest. */
export type VersionChange = {
  /** That of a service, or `job/NAME`. */
  readonly name: string;
  /** The revision of the service, or the generation of the job, that it replaces. */
  readonly replaces: number;
  /** Takes the place of all `programFields` of the spec (versions.ts). */
  readonly program: Readonly<Record<string, unknown>>;
  readonly image?: ImageId;
  readonly pushed?: readonly ImageVariant[];
  /** As in the row of a revision. */
  readonly kept?: {
    readonly settings?: Readonly<Record<string, string>>;
    readonly secrets?: Readonly<Record<string, { readonly version: string; readonly bytes: number }>>;
  };
  readonly updatedFrom?: string;
  readonly updatedVia?: readonly string[];
  readonly commit?: Commit;
  /** As in its record. */
  readonly wasPrivileged?: true;
};

/** Those of the operation of `volumes`. Only one of its volumes has them. */
export const versionChangesOf = (
  volumes: readonly { readonly status: { readonly operation?: VolumeOperation | undefined } }[],
): readonly VersionChange[] =>
  // The schema of a volume leaves these fields open, because that of a service would make a cycle of imports.
  volumes.flatMap(({ status }) => (status.operation?.version?.changes ?? []) as readonly VersionChange[]);

export const cannotRun = (member: string, cause: string): string =>
  `the version of ${member} that ran on this data cannot run, because ${cause}`;

/** The hint for a restore whose version cannot run. */
export const restoreWithoutVersion = (app: string): string =>
  `run \`orion stop app/${app}\`, restore with --keep-version, and start that version from its file`;
