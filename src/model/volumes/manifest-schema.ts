// The settings of volumes in a manifest: `spec.imageVolumes`, and with a name an entry of `spec.volumes`.

import { z } from 'zod';
import { scheduleProblem } from '../jobs/schedule.ts';
import { sizeSchema } from '../manifest/values.ts';
import { nameSchema } from '../name-schema.ts';
import { automaticFailover, policyOf, settingsOf } from './policy.ts';
import {
  automaticFailoverSchema,
  type VolumeSettings,
  volumeSettingsSchema,
  type VolumeSpec,
} from './spec-schema.ts';

const [sizeBytesMin, sizeBytesMax] = [64 * 1024 ** 2, 8 * 1024 ** 4];

const { afterSeconds, maxAgeSeconds, fence } = automaticFailoverSchema.shape;

const failoverSchema = z
  .union(
    [
      z.enum(['manual', 'auto']),
      z.strictObject({
        afterSeconds: afterSeconds.default(automaticFailover.afterSeconds),
        maxAgeSeconds: maxAgeSeconds.default(automaticFailover.maxAgeSeconds),
        fence,
      }),
    ],
    { error: 'must be manual, auto, or { afterSeconds, maxAgeSeconds, fence } with afterSeconds from 10' },
  )
  .transform((written) => (written === 'auto' ? { ...automaticFailover } : written))
  .optional()
  .describe(
    'What happens when its node is down. `auto` is short for { afterSeconds: 60, maxAgeSeconds: 900 }. Default: manual, and with `sync` auto.',
  );

const settingsShape = {
  ...volumeSettingsSchema.shape,
  failover: failoverSchema,
  size: sizeSchema
    .optional()
    .describe('With `sync`: the space that both nodes reserve, such as 20Gi. It can grow.'),
};

export const imageVolumesSchema = z.union(
  [z.literal('off'), z.strictObject(settingsShape).superRefine(checkSettings)],
  {
    error: ({ errors }) => {
      const { path = [], message } = errors[1]?.[0] ?? {};
      return path.length === 0 ? 'must be off, or the fields of a volume' : `${path.join('.')}: ${message}`;
    },
  },
);

export const listedVolumeSchema = z
  .strictObject({
    name: nameSchema.describe('Name of the volume in the cluster.'),
    external: z
      .boolean()
      .optional()
      .describe('It must exist already, and this manifest may write to it although another one created it.'),
    ...settingsShape,
  })
  .superRefine(({ name: _name, external, ...spec }, context) => {
    const message = 'an external volume keeps its settings: set this in the manifest that created it';
    for (const field of external === true ? Object.keys(spec) : [])
      context.addIssue({ code: 'custom', path: [field], message });
    checkSettings(spec, context);
  });

/** `orion export` of 0.4.0 prints a volume's spec as it is stored, which from level 5 has fields that no manifest has. */
export function withoutStoredFields(written: unknown): unknown {
  const spec = written as VolumeSpec | null | undefined;
  return spec?.noBackup === true || spec?.backup?.isDefault === true ? settingsOf(spec) : written;
}

function checkSettings(spec: VolumeSettings, context: z.RefinementCtx): void {
  const add = (path: (string | number)[], message: string | undefined): void => {
    if (message !== undefined) context.addIssue({ code: 'custom', path, message });
  };
  if (spec.cache === true) {
    if (policyOf(spec).copies > 0) add(['copies'], 'a cache has no copies: remove this field, or `cache`');
    if (spec.sync === true) add(['sync'], 'a cache has no mirror: remove this field, or `cache`');
    if (typeof spec.failover === 'object')
      add(['failover'], 'a cache follows the other volumes of its group: remove this field, or `cache`');
  } else if (spec.copies === 0 && typeof spec.failover === 'object')
    add(['failover'], 'a failover needs a copy: remove it, or set copies to 1 or more');
  if (spec.sync === true) {
    add(['size'], sizeProblem(spec.size));
    if (typeof spec.failover === 'object' && spec.failover.fence === false)
      add(['failover', 'fence'], 'a synchronous volume never has two writers: remove this field, or `sync`');
    if (spec.copies === 0)
      add(
        ['copies'],
        'a mirror repeats every mistake at once, so `sync` needs a copy, too: set it to 1 or more',
      );
  }
  for (const [at, path] of (spec.exclude ?? []).entries()) add(['exclude', at], excludeProblem(path));
  if (typeof spec.backup !== 'object') return;
  const { schedule, test } = spec.backup;
  if (schedule !== undefined) add(['backup', 'schedule'], scheduleProblem(schedule));
  if (test?.schedule !== undefined) add(['backup', 'test', 'schedule'], scheduleProblem(test.schedule));
}

function sizeProblem(size: number | undefined): string | undefined {
  if (size === undefined) return '`sync` reserves its space in advance: add a size, such as 20Gi';
  const fits = size >= sizeBytesMin && size <= sizeBytesMax;
  return fits ? undefined : 'must be from 64Mi to 8Ti';
}

function excludeProblem(path: string): string | undefined {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  const isInside = parts.length > 0 && !parts.includes('..') && !path.includes('\0');
  return isInside ? undefined : 'must be a path inside the volume, such as cache/';
}
