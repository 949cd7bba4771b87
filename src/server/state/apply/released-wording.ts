// The wording of refusals in 0.3.0 and earlier. Below level 4 the message of a refusal is stored with its operation, and peers of
// those releases compare their state hashes with ours. This list has every such message that was reworded since.

/** Each pattern matches a current message, and has the replacement that gives the released one. */
const rewordings: readonly (readonly [current: RegExp, released: string])[] = [
  [
    /^(A job could not run|A route could not be served|A port is taken on every node): fix the listed errors\.$/,
    '$1: mend what is listed.',
  ],
  [
    /^A service could not run with the current settings and secrets: fix the listed errors\.$/,
    'A service could not run with the settings that there are: mend what is listed.',
  ],
  [
    /^A service would wait forever: fix the listed errors\.$/,
    'A service would wait for ever: mend what is listed.',
  ],
  [
    /^(Revision \d+ could not run) with the current settings and secrets\.$/,
    '$1 with the settings that there are now.',
  ],
  [/^(Revision \d+ has a port) that is taken on every node\.$/, '$1 on which every node listens by now.'],
  [/^(There is no revision \d+ of the service \S+)\. Kept revisions: /, '$1: kept is '],
  [/^(The service \S+ has no rollout) in progress\.$/, '$1 under way.'],
  [/^(The service \S+ has no canary: its rollout) continues automatically\.$/, '$1 goes on by itself.'],
  [/^(The service \S+) is already reverting to revision (\d+)\.$/, '$1 goes back to revision $2 already.'],
  [
    /^(The (?:secret|setting|certificate) \S+ is used by .*): remove it there first\.$/,
    '$1: take it out of there first.',
  ],
  [
    /^A cluster has at most (\d+) routes: delete unused ones\.$/,
    'There can be $1 routes: delete those that nobody needs.',
  ],
  [
    /^A cluster has at most (\d+) tokens: revoke unused ones with `orion token revoke`\.$/,
    'There are $1 tokens: revoke those that nobody needs (orion token revoke).',
  ],
  [/^This cluster already has a CA: /, 'This cluster has an authority already: '],
  [/^This cluster is insecure, and has no certificates: /, 'This cluster is open, and has no certificates: '],
  [/^internal error applying (entry \d+ \(\S+\)); state unchanged: /, '$1 met a bug and changed nothing: '],
];

export function toReleasedWording(message: string): string {
  const rewording = rewordings.find(([current]) => current.test(message));
  return rewording === undefined ? message : message.replace(...rewording);
}
