// The files that define the deployment of a commit, relative to the directory of the app (src/project/definition.ts).

import { z } from 'zod';

const filesMax = 16;

export const definingFilesSchema = z.array(z.string().min(1).max(255)).max(filesMax);

/** These stand for a Node program, even one without that file, and for a static site. */
export const packageFile = 'package.json';
export const siteFile = 'index.html';
