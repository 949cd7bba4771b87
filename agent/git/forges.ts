// Reports commit statuses to GitHub, GitLab and Gitea or Forgejo.

import { lookup } from 'node:dns';
import type { ForgeKind, GitRemote, GitUrl } from '../../src/model/git-remote.ts';
import { type BufferedResponse, request } from '../../src/platform/net/request.ts';
import { trustedCertificates } from '../../src/platform/pki/system-cas.ts';
import type { CommitStatus, ReportResult } from '../../src/protocol/agent/git.ts';
import { webOriginOf } from './access.ts';
import { basicAuthOf, type Login } from './credentials.ts';
import { gitLimits } from './limits.ts';

interface Forge {
  readonly kind: ForgeKind;
  /** The URL of its home page, without a final slash. */
  readonly home: string;
  /** Such as `owner/name`. */
  readonly project: string;
}

interface ForgeRequest {
  readonly ca: string | undefined;
  /** Without it, the request is a GET without credentials. */
  readonly post?: { readonly authorization: string; readonly body: object } | undefined;
}

const publicForges: readonly (readonly [RegExp, ForgeKind])[] = [
  [/^https:\/\/(github\.com|[\w-]+\.ghe\.com)$/, 'github'],
  [/^https:\/\/gitlab\.com$/, 'gitlab'],
];

/** A forge that requires a login still refuses in JSON. */
const isApi = ({ status, headers }: BufferedResponse): boolean =>
  [200, 401, 403].includes(status) && headers['content-type']?.includes('json') === true;

const probes: readonly (readonly [ForgeKind, string, (response: BufferedResponse) => boolean])[] = [
  ['github', '/api/v3/meta', ({ headers }) => 'x-github-enterprise-version' in headers],
  ['gitlab', '/api/v4/version', isApi],
  ['gitea', '/api/v1/version', isApi],
];

const gitlabStates = { pending: 'running', success: 'success', failure: 'failed' } as const;

/** GitLab adds a status to a pipeline, as a job. Without `ref`, it takes the commit's newest pipeline, of any branch. */
const forGitLab = ({ state, isCancelled, branch }: CommitStatus): object => ({
  state: isCancelled ? 'canceled' : gitlabStates[state],
  ref: branch,
});

/** GitHub's limit, which is the lowest. */
const descriptionCharsMax = 140;

export async function reportStatus(
  remote: GitRemote,
  url: GitUrl,
  login: Login,
  status: CommitStatus,
): Promise<ReportResult> {
  const forge = await findForge(remote, url);
  if (forge === undefined) return { kind: 'skipped' };
  const { kind, home } = forge;
  const body = {
    ...(kind === 'gitlab' ? forGitLab(status) : { state: status.state }),
    context: status.context,
    // GitHub refuses characters that take four bytes, such as emoji.
    description: status.description.replaceAll(/[\s\ud800-\udfff]+/g, ' ').slice(0, descriptionCharsMax),
    target_url: status.targetUrl,
  };
  // Gitea takes a token or a password this way.
  const authorization = kind === 'gitea' ? `Basic ${basicAuthOf(login)}` : `Bearer ${login.token}`;
  const endpoint = new URL(`${projectApiOf(forge)}/statuses/${status.commit}`);
  const response = await askForge(endpoint, { ca: remote.ca, post: { authorization, body } });
  const isRepeated = kind === 'gitlab' && response.text.includes('Cannot transition status');
  if (response.status < 300 || isRepeated) return { kind: 'reported' };
  throw new Error(
    `${home} refused the commit status with HTTP ${response.status}: ${explainRefusal(response)}`,
  );
}

function explainRefusal({ status, headers, text }: BufferedResponse): string {
  if (status < 400) return `it redirects to ${headers.location}; follow that address instead`;
  return [401, 403, 404].includes(status) ? 'the token must be allowed to write commit statuses' : text;
}

export function projectApiOf({ kind, home, project }: Forge): string {
  if (kind === 'gitlab') return `${home}/api/v4/projects/${encodeURIComponent(project)}`;
  if (kind === 'gitea') return `${home}/api/v1/repos/${project}`;
  return `${publicKindOf(home) === 'github' ? home.replace('://', '://api.') : `${home}/api/v3`}/repos/${project}`;
}

const publicKindOf = (home: string): ForgeKind | undefined =>
  publicForges.find(([pattern]) => pattern.test(home))?.[1];

export async function findForge({ forge, forgeUrl, ca }: GitRemote, url: GitUrl): Promise<Forge | undefined> {
  if (forge === 'none' || url.protocol === 'file') return undefined;
  for (const place of placesOf(url, forgeUrl)) {
    const kind = forge ?? publicKindOf(place.home) ?? (await probe(place.home, ca));
    if (kind !== undefined) return { kind, ...place };
  }
  return undefined;
}

/** In `https://host/a/b/c`, the part `a` is either a group of GitLab, or the path of the forge. */
function placesOf(url: GitUrl, forgeUrl: string | undefined): readonly Omit<Forge, 'kind'>[] {
  // The public forges have further names, for SSH on port 443.
  const origin = webOriginOf(url).replace(/\/\/(?:ssh|altssh|www)\.(?=git(?:hub|lab)\.com$)/, '//');
  const path = url.path.replaceAll(/^\/+|(?:\.git)?\/*$/g, '');
  const parts = path.split('/');
  const isWeb = url.protocol.startsWith('http');
  const guesses = isWeb && parts.length > 2 ? [origin, `${origin}/${parts[0]}`] : [origin];
  return (forgeUrl === undefined ? guesses : [forgeUrl.replace(/\/+$/, '')]).map((home) => {
    const prefix = new URL(`${home}/`).pathname.slice(1);
    return { home, project: isWeb && path.startsWith(prefix) ? path.slice(prefix.length) : path };
  });
}

async function probe(home: string, ca: string | undefined): Promise<ForgeKind | undefined> {
  for (const [kind, path, matches] of probes) {
    const response = await askForge(new URL(`${home}${path}`), { ca });
    if (matches(response)) return kind;
    if (response.status >= 500) throw new Error(`${home} responds with HTTP ${response.status}`);
  }
  return undefined;
}

/** Follows redirects, as for a renamed repository, but never to another origin. */
async function askForge(url: URL, { ca, post }: ForgeRequest, redirects = 0): Promise<BufferedResponse> {
  const response = await request(
    { url, lookup, tls: { ca: trustedCertificates(ca) } },
    {
      method: post === undefined ? 'GET' : 'POST',
      headers: {
        accept: 'application/json',
        'user-agent': 'orion',
        ...(post && { authorization: post.authorization, 'content-type': 'application/json' }),
      },
      body: post && JSON.stringify(post.body),
      signal: AbortSignal.timeout(gitLimits.forgeMs),
      bytesMax: gitLimits.forgeResponseBytesMax,
      keepsStart: 'if-too-large',
    },
  );
  const { status, headers } = response;
  const next = [301, 307, 308].includes(status) ? new URL(headers.location ?? '', url) : undefined;
  const isFollowed = next?.origin === url.origin && redirects < gitLimits.forgeRedirectsMax;
  return isFollowed ? askForge(next, { ca, post }, redirects + 1) : response;
}
