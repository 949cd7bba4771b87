// The setting that schedules the rehearsals of all apps.

import { OrionError } from '../lib/errors.ts';
import { scheduleProblem } from './jobs/schedule.ts';

export const rehearsalSetting = 'orion-rehearsals';

/** Throws INVALID unless the text is a cron expression. */
export function checkRehearsalSchedule(text: string): void {
  const problem = scheduleProblem(text.trim());
  if (problem !== undefined)
    throw new OrionError('INVALID', `The setting ${rehearsalSetting} needs a schedule: ${problem}.`);
}
