// The kind Release: a tarball of orion that the peers keep as an archive, for installing and upgrading machines.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import type { Preconditions } from '../../model/preconditions.ts';
import { releaseInfoSchema } from '../../model/release.ts';
import { archiveDigestSchema } from '../../model/services/source-schema.ts';

const info = releaseInfoSchema.shape;

const releaseSpecSchema = z.strictObject({
  version: info.version.describe('The version of orion.'),
  build: info.build.describe('The version with the digest of the program, as `orion version` shows it.'),
  level: info.level.describe('The highest feature level that it supports.'),
  arch: info.arch.describe('The CPU architecture.'),
  node: info.node.describe('The version of the Node that it contains.'),
  digest: archiveDigestSchema.describe('SHA-256 of the tar.gz file.'),
  bytes: z.int().positive().describe('Size of the tar.gz file.'),
});
export type ReleaseSpec = Readonly<z.infer<typeof releaseSpecSchema>>;

const releaseSchema = z.strictObject({
  ...objectHead('Release', '`name` follows from the build and the architecture.'),
  spec: releaseSpecSchema.describe('What the tarball contains, and its digest.'),
  status: z.strictObject({}).describe('Empty.'),
});

export type ReleaseCommand =
  /** `running`: the builds of the peers, whose releases are not pruned. */
  | { readonly kind: 'release.put'; readonly spec: ReleaseSpec; readonly running: readonly string[] }
  | ({ readonly kind: 'release.delete'; readonly name: string } & Preconditions);

export const releaseModel = {
  commands: commandSet<ReleaseCommand>({ 'release.put': true, 'release.delete': true }),
  objects: { Release: releaseSchema },
  bodies: { ReleaseSpec: releaseSpecSchema },
} satisfies FeatureModel;
