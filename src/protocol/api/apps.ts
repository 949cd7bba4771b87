// The bodies of `GET /api/apps` and `GET /api/apps/NAME`: whether each app survives the loss of a machine.

import { z } from 'zod';
import { rehearsalSchema } from '../../model/services/rehearsal-schema.ts';

const survives = z
  .enum(['yes', 'manual', 'no'])
  .describe(
    'As things are now. yes: it continues by itself; manual: after `orion volume failover`, or `orion cluster takeover`.',
  );

export type Survives = z.infer<typeof survives>;

const obstacle = z.strictObject({
  kind: z
    .enum([
      'quorum',
      'node-down',
      'directory',
      'image-volume',
      'no-node',
      'no-restart',
      'no-copy',
      'no-image',
      'proxy',
      'loopback',
      'dependency',
      'firewall',
      'address',
      'rehearsal',
      'cache',
      'stale-copy',
      'manual-failover',
      'pending',
    ])
    .describe(
      'quorum: too few voters would be left; node-down: its volumes wait for a failover now; directory, image-volume: data outside volumes; ' +
        'no-node: no other node fits; no-restart: a replica is never started again; no-copy: a volume has no copy; no-image: its next node would need a registry; ' +
        'proxy: it is reached only through an own proxy that would be lost, or would not reach it; ' +
        'loopback: only a program of its machine can call its ports; dependency: an app, or the server of a share, that it needs would be lost; ' +
        'firewall: its next node lacks a firewall rule for one of its ports, and would not serve that; ' +
        'address: its clients call the address of a node, at which no other node would answer; ' +
        'rehearsal: its rehearsal has failed, which prevents no failover; ' +
        'cache: its volumes would start empty; stale-copy: only a user may choose the copy, or a mirror is not current; manual-failover: only the setting is missing; pending: it is still being set up.',
    ),
  message: z.string().describe('A short sentence, without a full stop.'),
  hint: z.string().exactOptional().describe('What removes the obstacle.'),
  smallCluster: z
    .enum(['one-machine', 'takeover', 'few-voters'])
    .exactOptional()
    .describe(
      'It follows from having fewer than three voters. one-machine: there is no other; takeover: `orion cluster takeover` overcomes it; few-voters: any other case.',
    ),
  isPassing: z
    .literal(true)
    .exactOptional()
    .describe('It resolves itself, such as a first copy in progress.'),
  isPartial: z
    .literal(true)
    .exactOptional()
    .describe('Some clients would still reach the app, so a failover helps them.'),
});

export type Obstacle = z.infer<typeof obstacle>;

const names = (description: string): z.ZodReadonly<z.ZodArray<z.ZodString>> =>
  z.array(z.string()).readonly().describe(description);

const losesNothing = z
  .literal(true)
  .exactOptional()
  .describe('Its volumes, except caches, continue from current mirrors with every synced write.');

const appLoss = z.strictObject({
  node: z.string().describe('The node that is lost.'),
  survives,
  losesNothing,
  to: names('The nodes on which the app would continue, as far as they are known.'),
  obstacles: z.array(obstacle).readonly().describe('Lasting ones first, and the most serious of them first.'),
});

export type AppLoss = z.infer<typeof appLoss>;

export const appViewSchema = z
  .strictObject({
    metadata: z.strictObject({ name: z.string().describe('Name of the app.') }),
    status: z.strictObject({
      survives: survives.describe('The worst outcome in `losses`. yes: by itself; manual: after a failover.'),
      losesNothing,
      obstacles: z.array(obstacle).readonly().describe('Those of all losses, each once. Empty for yes.'),
      rehearsal: rehearsalSchema.exactOptional().describe('The last one since the app was changed.'),
      nodes: names('The nodes that have its replicas or its data.'),
      services: names('Its services.'),
      jobs: names('Its jobs.'),
      volumes: names('The volumes that they mount.'),
      losses: z
        .array(appLoss)
        .readonly()
        .describe('What the loss of each of `nodes`, or of the node of its proxy, would do.'),
    }),
  })
  .describe('The services and jobs of one manifest.');

export type AppView = z.infer<typeof appViewSchema>;

export const appListSchema = z.strictObject({
  items: z.array(appViewSchema).readonly().describe('Sorted by name.'),
});

export const plannedApp = appLoss
  .extend({ name: z.string().describe('Name of the app.') })
  .describe('One app that the loss of a node affects.');

export type PlannedApp = z.infer<typeof plannedApp>;
