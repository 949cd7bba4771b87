// The line that installs orion on a machine with only sh and curl, and joins it to the cluster.
//
// The line keeps the script of a peer (src/features/releases/install-script.ts) in a variable, and runs it only if it has the digest
// that this client saw over its authenticated connection. So curl needs no CA, and the token is in no request of curl.
// It tries the peers in turn, and passes their URLs on to the script.

import { createHash } from 'node:crypto';
import type { OrionClient } from '../../client/index.ts';
import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { releaseInfoIn } from '../../platform/fs/installed-releases.ts';
import { packageDirectory } from './program.ts';
import { uploadUnpacked } from './release-files.ts';

/** That a line names. */
const peersMax = 3;

export interface Installer {
  /** The line without the token, which is its next word. */
  readonly command: string;
  readonly architectures: readonly string[];
}

/**
 * Uploads the release of `mainFile` if the cluster runs that build and lacks it. Throws NOT_FOUND if the cluster still has no release
 * of its build.
 */
export async function prepareInstaller(client: OrionClient, mainFile: string): Promise<Installer> {
  const { items } = await client.listAll('releases');
  const { self, peers } = await client.cluster();
  const { api, version: build } = present(
    peers.find(({ id }) => id === self),
    'a peer that serves reads is a member',
  );
  const architectures = items.flatMap(({ spec }) => (spec.build === build ? [spec.arch] : []));
  const directory = packageDirectory(mainFile);
  const own = releaseInfoIn(directory);
  if (own?.build === build && !architectures.includes(own.arch)) {
    await uploadUnpacked(client, directory, own);
    await client.listAll('releases'); // A follower applies the upload before it responds.
    architectures.push(own.arch);
  }
  if (architectures.length === 0) {
    const hint = 'add its tarball with `orion release upload FILE`; `npm run release` builds it from source';
    throw new OrionError(
      'NOT_FOUND',
      `the cluster has no release of the build that it runs, ${build}: ${hint}`,
    );
  }
  const apis = new Set([api, ...peers.map((peer) => peer.api)]);
  const urls = [...apis]
    .slice(0, peersMax)
    .map((one) => `https://${one.replace(/^\w+:\/\//, '')}/api/install`);
  return { command: commandFor(urls, await client.installScript()), architectures };
}

function commandFor(urls: readonly string[], script: string): string {
  const digest = createHash('sha256').update(script).digest('hex');
  const fetch = 'echo trying $u>&2;s=$(curl -gfsSkm10 --noproxy "*" $u)';
  const run = 'URLS=$0 exec sh -c "$s" $u "$@"';
  const refuse = 'echo wrong digest: get a new line>&2';
  const verify = `case $(printf %s "$s"|sha256sum) in ${digest}*)${run};;*)${refuse};esac`;
  const advise = 'echo is it on? For its firewall, run there: orion doctor --fix>&2';
  return `sh -c 'set -f;for u in $0;do ${fetch}&&${verify}||${advise};done;false' '${urls.join(' ').replaceAll("'", '%27')}'`;
}
