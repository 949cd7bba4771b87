// Explains why a pull has failed. Engines pass on a registry's status for some failures, and only its text for the others.

import { messageOf } from '../../../src/lib/errors.ts';
import { EngineGone, isStatus } from '../../../src/platform/engine/engine.ts';

export interface PullFailure {
  /** With a hint. */
  readonly message: string;
  /** The registry has responded that it does not serve the image. */
  readonly isNotServed?: boolean;
  /** A rate limit, an outage or a full disk: nothing suggests that the image is private. */
  readonly isTransient?: boolean;
}

const fullDisk = /no space left|disk quota/i;
const rateLimit = /too ?many ?requests|(status|code|registry):? 429\b/i;
const outage =
  /timeout|timed out|connection (refused|reset)|no such host|unreachable|status:? (code:? )?5\d\d/i;
const refusal =
  /unauthorized|authentication required|access to the resource is denied|access denied|denied:|forbidden|no basic auth/i;
const absence =
  /manifest unknown|manifest .*not found|: not found$|name unknown|no such image|repository .*(does not exist|not found)/i;

/** Whether the message of a failure blames the disk. It is the engine's, or that of image-disk.ts. */
export const meansFullDisk = (message: string): boolean =>
  fullDisk.test(message) || message.includes('the image does not fit');

/** `credentials`: the name of the secret that the registry got. */
export function explainPull(error: unknown, image: string, credentials: string | undefined): PullFailure {
  const cause = messageOf(error);
  const is = (pattern: RegExp, ...statuses: readonly number[]): boolean =>
    isStatus(error, ...statuses) || pattern.test(cause);
  const logIn = 'name a secret with USER:PASSWORD in container.credentials';
  if (error instanceof EngineGone) return { message: cause, isTransient: true };
  if (is(fullDisk)) {
    return {
      message: `there is no room on this node for the image ${image}: remove what is not needed, as with \`docker image prune\` (${cause})`,
      isTransient: true,
    };
  }
  if (is(rateLimit, 429)) {
    const hint = `wait until it resets${credentials === undefined ? `, or ${logIn}` : ''}`;
    return {
      message: `the registry's rate limit refuses the pull of ${image}: ${hint} (${cause})`,
      isTransient: true,
    };
  }
  if (is(refusal, 401, 403)) {
    if (credentials !== undefined)
      return { message: `the registry refuses the secret ${credentials} for the image ${image}: ${cause}` };
    const message = `the registry does not give out the image ${image}: check its name, or ${logIn} (${cause})`;
    return { message, isNotServed: true };
  }
  if (is(absence, 404))
    return {
      message: `there is no image ${image}: check its name and its tag (${cause})`,
      isNotServed: true,
    };
  return { message: `the image ${image} cannot be fetched: ${cause}`, isTransient: is(outage) };
}
