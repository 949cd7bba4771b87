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
      `"${text}" is not a valid replica: write web for any replica of the service web, or web/0 for a specific one`,
    );
  }
  return { service, replica: index === undefined ? undefined : Number(index) };
}
