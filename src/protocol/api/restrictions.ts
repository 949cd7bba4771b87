// The body of `GET /api/restrictions`: the objects for which the caller's role is not enough, although it is for others of their kind.

import { z } from 'zod';
import { roles } from '../../model/security/roles.ts';

const needed = (what: string): z.ZodExactOptional<z.ZodEnum<{ [Name in (typeof roles)[number]]: Name }>> =>
  z.enum(roles).exactOptional().describe(`The role that may ${what}. Absent: no higher one than usual.`);

const restrictionSchema = z.strictObject({
  kind: z.string().describe('Of an object, or App.'),
  name: z.string().describe('Its name.'),
  change: needed('change or delete it, run commands in it, or read its files'),
  place: needed('start, scale or move it, or restore its data'),
  run: needed('start a run of it'),
  logs: needed('read its output'),
});

export const restrictionsSchema = z.strictObject({
  name: z.string().describe('Of the caller.'),
  role: z.string().describe('Of the caller.'),
  items: z.array(restrictionSchema).readonly().describe('Empty for an admin.'),
});

export type Restriction = z.infer<typeof restrictionSchema>;
export type Restrictions = z.infer<typeof restrictionsSchema>;
export type Ability = Exclude<keyof Restriction, 'kind' | 'name'>;
