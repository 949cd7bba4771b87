// `orion cert set|authority`: uploads certificates for routes, and prints or replaces CA certificates.

import { Option } from 'clipanion';
import { readFileSync } from 'node:fs';
import type { OrionClient } from '../../../client/index.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { until } from '../../../lib/until.ts';
import { isLocalHost } from '../../../model/network/private-hosts.ts';
import { unreadable } from '../../../project/input-text.ts';
import type { SecurityResponse } from '../../../protocol/api/machines.ts';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

const category = 'Settings';

/** How long the leader may take to make a local CA. */
const caWaitMs = 30_000;

export class CertSetCommand extends OutputCommand {
  static override paths = [['cert', 'set']];
  static override usage = {
    category,
    description: 'Set a certificate from files. Routes with `tls: NAME` use it.',
    details:
      'The chain contains the certificate and its issuers, in any order. Only a secure cluster stores private keys, and they cannot be read back.',
    examples: [
      ['Use the files issued by a CA', '$0 cert set shop --chain fullchain.pem --key privkey.pem'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  chain = Option.String('--chain', { required: true, description: 'PEM file with the certificates' });
  key = Option.String('--key', { required: true, description: 'PEM file with the private key' });

  protected override async run(): Promise<void> {
    const files = { chain: textOf(this.chain), key: textOf(this.key) };
    const certificate = await this.client().putCertificate(this.name, files);
    const { spec, status } = certificate;
    const outcome = `set: for ${spec.hosts.join(', ')}, until ${status.notAfter?.slice(0, 10)}`;
    await this.showOutcome(certificate, [objectName('certificate', this.name)], outcome);
  }
}

export class CertCaCommand extends OutputCommand {
  static override paths = [['cert', 'authority']];
  static override usage = {
    category,
    description: 'Print the CA certificate for local host names, or for the peers.',
    details:
      'A browser that trusts the CA for local names shows no warning for routes such as https://nas.lan. The cluster CA does the same for the API and dashboard at the IP address of every peer. It cannot sign for public names, but for any IP address.',
    examples: [
      ['Trust routes with local names', '$0 cert authority > orion.pem'],
      ['Trust the peers, in a browser or with curl --cacert', '$0 cert authority --cluster > ca.pem'],
      ['Replace the CA for local names after a leak', '$0 cert authority --replace'],
    ] as [string, string][],
  };

  override cluster = undefined;
  isCluster = Option.Boolean('--cluster', false, {
    description: "Print the cluster CA, which signs the peers' certificates",
  });
  replace = Option.Boolean('--replace', false, {
    description: 'Replace the CAs for local names, and their certificates',
  });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    if (this.replace) return this.#replace();
    const client = this.client();
    let security = await client.security();
    if (!this.isCluster && security.mode !== 'open') {
      await until(async () => !(await awaitsLocalCertificate(client)), { timeoutMs: caWaitMs, everyMs: 250 });
      security = await client.security();
    }
    await this.show(this.isCluster ? clusterCas(security) : localCas(security), {
      table: (all) => all.map((pem) => `${pem.trimEnd()}\n`).join(''),
      names: (all) => all,
    });
  }

  async #replace(): Promise<void> {
    if (this.isCluster)
      throw new OrionError(
        'USAGE',
        '--replace is for local names: `orion cert rotate` replaces the cluster CA',
      );
    const client = this.client();
    localCas(await client.security());
    if (!this.yes)
      await confirm(this.context, 'browsers will refuse routes with local names until they trust the new CA');
    await client.replaceLocalCas();
    this.say(
      'The old CAs are deleted: remove them from your browsers. Once `orion get certificates` shows the new certificates, `orion cert authority` prints the new CAs.',
    );
  }
}

/** A start returns before the leader has made the first certificate of a new route, and with it any CA that its host needs. */
async function awaitsLocalCertificate(client: OrionClient): Promise<boolean> {
  const [routes, certificates] = await Promise.all([
    client.listAll('routes'),
    client.listAll('certificates'),
  ]);
  const settled = new Set(
    certificates.items
      .filter(
        ({ spec, status }) => spec.issuer !== 'file' && (status.notAfter ?? status.retryAt) !== undefined,
      )
      .flatMap(({ spec }) => spec.hosts),
  );
  return routes.items.some(
    ({ spec: { tls, host } }) =>
      tls === 'auto' && host !== undefined && isLocalHost(host) && !settled.has(host),
  );
}

/** There are two during a rotation. */
function clusterCas({ authorities }: SecurityResponse): readonly string[] {
  if (authorities.length === 0)
    throw new OrionError('NOT_FOUND', 'an insecure cluster has no CA: `orion cluster lock` creates one');
  return authorities.map(({ certificate }) => certificate);
}

function localCas({ localAuthorities }: SecurityResponse): readonly string[] {
  if (localAuthorities.length > 0) return localAuthorities;
  throw new OrionError(
    'NOT_FOUND',
    'there is no local CA yet: a secure cluster creates one for the first route with `tls: auto` and a local host, such as nas.lan. For the CA of the peers, add --cluster',
  );
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw unreadable(file, messageOf(error), error);
  }
}
