// A channel for notifications, and the text that all channels share.

import type { PluginEvent } from '../../../protocol/plugin-messages.ts';

/** An event with its id, by which a receiver can recognise duplicates. */
export type Notice = PluginEvent & { readonly id: string };

export interface Channel {
  /** The most text that one message holds, by {@link lineOf}. */
  readonly charsMax: number;
  /** Between two messages, in milliseconds. Events of that time go into one message. */
  readonly pauseMs: number;
  /** Rejects with a reason that contains no URL and no password. */
  send(notices: readonly Notice[]): Promise<void>;
}

/** As `NodeDown node/pi-2`. */
export const titleOf = ({ reason, regarding }: Notice): string =>
  `${reason} ${regarding.kind.toLowerCase()}/${regarding.name}`;

export const detailOf = ({ message, count }: Notice): string =>
  count > 1 ? `${message} (${count} times)` : message;

export const lineOf = (notice: Notice): string => `${notice.type} ${titleOf(notice)}: ${detailOf(notice)}`;
