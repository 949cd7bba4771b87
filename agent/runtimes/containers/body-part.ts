// What the network, the devices and the privileges of a container each add to its create request (container-body.ts).

import type { Mount } from '../../../src/model/services/container-schema.ts';

/** Fields of the request and of its `HostConfig`, and warnings for the user about them. */
export interface BodyPart {
  readonly config?: object | undefined;
  readonly host?: object | undefined;
  readonly warnings?: readonly string[] | undefined;
}

/** A file or directory on the node. */
export interface Mounted extends Pick<Mount, 'relabel' | 'propagation'> {
  readonly source: string;
  readonly target: string;
  readonly readOnly?: boolean | undefined;
  /** The agent created it, so the engine may change its SELinux label. */
  readonly isOwn?: boolean | undefined;
}
