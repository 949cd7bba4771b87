// Finds the app that a row or a view is about.

import { type AppSubject, subjectNamed } from '../../../src/views/apps/subject.ts';
import { valueOf } from '../../../src/views/model/response.ts';
import type { ViewContext } from '../../../src/views/model/view.ts';

export const appIn = (
  { world, now }: Pick<ViewContext, 'world' | 'now'>,
  name: string,
): AppSubject | undefined =>
  subjectNamed(name, { world, view: valueOf(world.plans.apps)?.get(name), nowMs: now.wallMs });
