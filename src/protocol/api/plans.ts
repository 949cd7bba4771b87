// The bodies of `/api/plans/…`: what a drain, a move or the protection of an app would do.

import { z } from 'zod';
import { nameSchema } from '../../model/name-schema.ts';
import { conversionLimits, convertBodySchema } from '../../model/volumes/conversion-schema.ts';
import { appViewSchema } from './apps.ts';

const drainedMax = 100;

const names = (description: string): z.ZodReadonly<z.ZodArray<z.ZodString>> =>
  z.array(z.string()).readonly().describe(description);

export const drainPlanBodySchema = z.strictObject({
  nodes: z.array(nameSchema).min(1).max(drainedMax).describe('The nodes that would be drained together.'),
});

const departure = z.strictObject({
  kind: z
    .enum(['replica', 'app', 'volumes'])
    .describe(
      'replica: it moves alone; app: all its replicas stop, and then start; volumes: they move with their users.',
    ),
  name: z
    .string()
    .describe('`SERVICE/INDEX`, the names of apps, or `volume/NAME` for one that nothing mounts.'),
  to: z
    .string()
    .exactOptional()
    .describe(
      'The best node for it now; the drain chooses again. Absent: it stays, or its node is not known yet.',
    ),
  obstacle: z.string().exactOptional().describe('Why it would stay. Absent: it moves.'),
});

const nodeDrain = z.strictObject({
  node: z.string().describe('Its name.'),
  quorum: z.string().exactOptional().describe('Why the drain would be refused without `force`.'),
  departures: z
    .array(departure)
    .readonly()
    .describe('What it runs or stores, except services with `everyNode`.'),
});

export const drainPlanSchema = z.strictObject({
  items: z.array(nodeDrain).readonly().describe('In the order of the request.'),
});

export const movePlanBodySchema = z.strictObject({
  volumes: z
    .array(nameSchema)
    .min(1)
    .max(conversionLimits.originalsMax)
    .describe('The volumes that would move, each with its group.'),
});

const destination = z.strictObject({
  node: z.string().describe('Its name.'),
  obstacle: z.string().exactOptional().describe('Why the move would be refused, or would fail.'),
  from: names('The nodes that the volumes would leave.'),
  volumes: names('One volume of each group that would move. Each needs its own request.'),
  services: names('The running services that would restart there.'),
});

export const movePlanSchema = z.strictObject({
  items: z.array(destination).readonly().describe('The nodes that lack some of the volumes, the best first.'),
});

export const protectionPlanBodySchema = z.strictObject({
  app: nameSchema.describe('Name of the app.'),
  conversion: convertBodySchema
    .omit({ protects: true })
    .optional()
    .describe('The data that would become volumes. Absent: none.'),
});

export const protectionPlanSchema = z.strictObject({
  protects: names('The apps that should get automatic failover. Empty if the app could not fail over.'),
  app: appViewSchema.describe('The app right afterwards, before its first copies.'),
});

export type Departure = z.infer<typeof departure>;
export type NodeDrain = z.infer<typeof nodeDrain>;
export type Destination = z.infer<typeof destination>;
export type ProtectionPlanBody = z.infer<typeof protectionPlanBodySchema>;
export type ProtectionForecast = z.infer<typeof protectionPlanSchema>;
