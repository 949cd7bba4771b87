// The schema of the node of an app (app.ts), which is in the status of each of its services and jobs.

import { z } from 'zod';

export const appNodeSchema = z
  .strictObject({
    name: z.string().describe('Name of the node.'),
    reason: z.string().optional().describe('Why the app moved there. Absent: it is its first node.'),
    revision: z
      .int()
      .min(1)
      .optional()
      .describe('The revision of this member when the app was placed. Absent: it joined later.'),
    avoided: z
      .array(z.string())
      .min(1)
      .optional()
      .describe('Nodes that the app has just left because a member could not start there.'),
  })
  .optional()
  .describe('The node of its app. Absent: it is in no app, or its app has no node.');

export const joinedAppsSchema = z
  .array(z.string())
  .min(2)
  .optional()
  .describe(
    'The apps that are placed as one, since their containers share a namespace. Its own is among them.',
  );
