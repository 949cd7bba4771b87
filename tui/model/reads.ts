// The requests that only the terminal UI makes. Each is an effect, which tui/reading.ts turns into an input.

import type { AppView } from '../../src/protocol/api/apps.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import type { AppPast } from '../../src/views/model/app-past.ts';
import type { Effect, Input } from '../../src/views/model/messages.ts';
import type { Outcome, Question } from '../../src/views/model/outcome.ts';
import type { Fetched } from '../../src/views/model/response.ts';

/** What one place has read about its app. */
export interface PastState {
  response: Fetched<AppPast>;
  /** Of the last request. */
  version: string | undefined;
  isInFlight: boolean;
}

export type ReadResult =
  /** Undefined if the peer does not tell. */
  | { readonly kind: 'role'; readonly role: string | undefined }
  | { readonly kind: 'apps'; readonly response: Fetched<ReadonlyMap<string, AppView>> }
  | { readonly kind: 'past'; readonly into: PastState; readonly response: Fetched<AppPast> }
  /** `outcome` replaces the dialog `question`, if that is still open. */
  | { readonly kind: 'prepared'; readonly question: Question; readonly outcome: Outcome };

export type Read =
  | { readonly what: 'role' | 'apps' }
  | { readonly what: 'revisions' | 'timeline'; readonly app: AppSubject; readonly into: PastState }
  | { readonly what: 'next'; readonly question: Question; readonly next: NonNullable<Question['next']> };

export type TuiInput = Input | ReadResult;

export type TuiEffect = Effect | { readonly kind: 'read'; readonly read: Read };
