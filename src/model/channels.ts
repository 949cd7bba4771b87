// Facts about channels that apply, the leader and the views share.

import { present } from '../lib/assert.ts';
import { partsOf } from './services/reference-parts.ts';

export const channelTypes = [
  'ntfy',
  'gotify',
  'webhook',
  'slack',
  'discord',
  'telegram',
  'email',
  'alertmanager',
  'heartbeat',
] as const;

export type ChannelType = (typeof channelTypes)[number];

export const channelTypeOf = (spec: {
  readonly [Type in ChannelType]?: string | object | undefined;
}): ChannelType =>
  present(
    channelTypes.find((type) => spec[type] !== undefined),
    'a channel has a type',
  );

export const isWebUrl = (text: string): boolean => /^https?:\/\//i.test(text) && URL.canParse(text);

export const secretsIn = (text: string): readonly string[] =>
  partsOf(text, true).flatMap((part) => (part.kind === 'secret' ? [part.name] : []));
