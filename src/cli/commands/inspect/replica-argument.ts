// `SERVICE[/INDEX]`: a replica, or any of a service.

import { OrionError } from '../../../lib/errors.ts';

export interface ReplicaName {
  readonly service: string;
  /** Undefined: any that is ready. */
  readonly replica: number | undefined;
}

/** Throws USAGE. */
export function parseReplica(text: string): ReplicaName {
  const [, service = '', index] = /^([^/]+)(?:\/(\d{1,9}))?$/.exec(text) ?? [];
  if (service === '') {
    throw new OrionError(
      'USAGE',
      `"${text}" is no replica: write web for any of the service web, web/0 for one`,
    );
  }
  return { service, replica: index === undefined ? undefined : Number(index) };
}
