// The past of an app, as the views read it.

import type { AppHistory } from '../../model/volumes/history-schema.ts';
import type { RevisionView } from '../../protocol/api/api.ts';

/** The log entry that began revisions of the services of an app. */
export interface AppRevision extends Pick<RevisionView, 'time' | 'actor' | 'result'> {
  readonly commit: RevisionView['commit'];
  /** The log index. */
  readonly revision: number;
  /** The app runs what it ran then, so there is no way back to it. */
  readonly isRunning?: true;
  readonly services: readonly { readonly name: string; readonly revision: number; readonly change: string }[];
}

/** The moments of some data. */
export type Timeline = Pick<AppHistory, 'moments' | 'warnings'>;

/** A view reads one of these. */
export interface AppPast {
  readonly revisions?: readonly AppRevision[];
  readonly timeline?: Timeline;
}
