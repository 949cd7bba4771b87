// Talks to the server of a followed repository, for one call. It reads a RemoteRequest from standard input, and prints the result.
// It opens the secret, which the agent never sees, and gives up root before it touches the network. It runs no code of the repository.

import { readFileSync } from 'node:fs';
import { unreachable } from '../../src/lib/assert.ts';
import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import { gitIn } from '../../src/platform/git/git.ts';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import { openSecret } from '../../src/platform/pki/secrets.ts';
import { serveHelper } from '../../src/platform/process/serve-helper.ts';
import { gitCallLimits, type ListResult } from '../../src/protocol/agent/git.ts';
import { assertServiceIsLocal, readKnownHosts, setUpAccess, withHint } from './access.ts';
import { type GitCredentials, masked, parseGitCredentials } from './credentials.ts';
import { reportStatus } from './forges.ts';
import type { RemoteRequest, RemoteResult } from './remote.ts';

let credentials: GitCredentials = {};

await serveHelper(async (request: RemoteRequest) => {
  const result = await perform(request).catch((error: unknown): RemoteResult => ({
    kind: request.call.type === 'git.prepare' && isOrionError(error, 'INVALID') ? 'rejected' : 'failed',
    message: withHint(masked(messageOf(error), credentials)),
  }));
  return JSON.stringify(result);
});

async function perform({ call, url, keyFile, user, checkout }: RemoteRequest): Promise<RemoteResult> {
  const { remote, secret } = call;
  if (remote.credentials !== undefined && secret !== undefined) {
    const { box } = JSON.parse(readFileSync(keyFile, 'utf8')) as Credentials;
    credentials = parseGitCredentials(
      remote.credentials,
      openSecret(remote.credentials, secret, box).toString(),
    );
  }
  if (user !== undefined) {
    // The kernel lets no process of that user trace one that was root, so the node's key stays unreadable.
    process.setgroups?.(user.groups);
    process.setgid?.(user.gid);
    process.setuid?.(user.uid);
  }
  if (credentials.login !== undefined)
    await assertServiceIsLocal(call.type === 'git.report' ? (remote.forgeUrl ?? remote.url) : remote.url);
  Object.assign(process.env, setUpAccess(call, url, credentials));
  switch (call.type) {
    case 'git.list': {
      const listed = await listBranches(remote.url);
      const isFirstContact = url.protocol === 'ssh' && remote.knownHosts === undefined;
      return isFirstContact ? { ...listed, knownHosts: readKnownHosts() } : listed;
    }
    case 'git.prepare': {
      // It loads zod, which polls should not pay for.
      const { checkOutInto } = await import('../../src/platform/git/checkout.ts');
      return {
        kind: 'fetched',
        commit: await checkOutInto(checkout, { url: remote.url, revision: call.preparation.commit }),
      };
    }
    case 'git.report':
      return credentials.login === undefined
        ? { kind: 'skipped' }
        : reportStatus(remote, url, credentials.login, call.status);
    default:
      return unreachable(call);
  }
}

/** Lists the branches of a remote repository, without a local one. */
async function listBranches(url: string): Promise<Extract<ListResult, { kind: 'listed' }>> {
  const { branchesMax, branchCharsMax } = gitCallLimits;
  const output = await gitIn('/')('ls-remote', '--symref', '--', url, 'HEAD', 'refs/heads/*');
  const refs = output.split('\n').map((line) => line.split('\t'));
  const branches = refs
    .filter(([value = '', ref = '']) => ref.startsWith('refs/heads/') && !value.startsWith('ref: '))
    .map(([commit = '', ref = '']) => ({ name: ref.slice('refs/heads/'.length), commit }))
    .filter(({ name }) => name.length <= branchCharsMax);
  if (branches.length > branchesMax) throw new Error(`the repository has more than ${branchesMax} branches`);
  // The name comes first. Old servers send only the commit.
  const [head] = refs.find(([, ref]) => ref === 'HEAD') ?? [];
  const current = branches.find(({ name, commit }) => head === `ref: refs/heads/${name}` || head === commit);
  return { kind: 'listed', branches, defaultBranch: current?.name };
}
