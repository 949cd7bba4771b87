// The schema of a Plugin object: the leader's record of one [[plugin]] of cluster.toml, from which the next leader continues.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import { roles } from '../../model/security/roles.ts';

const pluginSpecSchema = z.strictObject({
  role: z.enum(roles).optional().describe('The role of its requests. Absent: it may send none.'),
  scheduling: z.boolean().describe('Whether it scores nodes for the services that name it.'),
});

const pluginStatusSchema = z.strictObject({
  state: z
    .enum(['running', 'failing', 'missing'])
    .describe("failing: the leader restarts it with back-off; missing: the leader's cluster.toml lacks it."),
  peer: z.string().describe('The leader that reported this state.'),
  message: z.string().optional().describe('Why it is failing or missing.'),
  cursor: z.string().describe('Events with an id up to this one have been delivered.'),
});

const pluginSchema = z.strictObject({
  ...objectHead('Plugin', '`name` is that of its [[plugin]] in cluster.toml.'),
  spec: pluginSpecSchema.describe('Its permissions, from the cluster.toml of the leader.'),
  status: pluginStatusSchema.describe('Its state on the leader.'),
});

type Plugin = z.infer<typeof pluginSchema>;

export type PluginCommand =
  /** The state and the cursor of a plugin. Without `uid` it creates the object; refused for another uid. */
  | (Fenced & { readonly kind: 'plugin.report'; readonly name: string; readonly uid?: string } & Pick<
        Plugin,
        'spec' | 'status'
      >)
  | ({ readonly kind: 'plugin.delete'; readonly name: string } & Preconditions);

export const pluginModel = {
  commands: commandSet<PluginCommand>({ 'plugin.report': true, 'plugin.delete': true }),
  objects: { Plugin: pluginSchema },
} satisfies FeatureModel;
