// The files that a container had in its own layer when it was adopted. They are unpacked into each of its successors before the start,
// so the program can change them as before. A service has them as entries of `files`, which hold one text between them.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import type { ServiceSpec } from '../objects.ts';

const directory = '/orion/layer/';

/** The feature level that it needs. */
export const layerLevel = 6;

const layerPartsMax = 8;
export const layerCharsMax = layerPartsMax * limits.secretBytesMax;

export const layerPathOf = (part: number): string => `${directory}${part}`;

export const isLayerPath = (path: string): boolean => path.startsWith(directory);

export const layerPathsOf = ({ files = [], secrets }: ServiceSpec): readonly string[] =>
  [...files, ...(secrets?.files ?? [])].map(({ path }) => path).filter(isLayerPath);

export const hasLayer = (spec: ServiceSpec): boolean => layerPathsOf(spec).length > 0;

/** That text, as JSON. */
export const layerSchema = z.array(
  z.strictObject({
    /** Compressed with gzip, in base64. */
    tar: z.string(),
    /** These files replace some of the image that was built at this time, and would spoil any other. */
    imageCreatedMs: z.number().optional(),
  }),
);

export type Layer = z.infer<typeof layerSchema>;
