// `orion cert set|authority`: uploads certificates for routes, and prints the CA for local names.

import { Option } from 'clipanion';
import { readFileSync } from 'node:fs';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { unreadable } from '../../project/input-text.ts';

const category = 'Settings';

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
    const format = this.outputFormat();
    const files = { chain: textOf(this.chain), key: textOf(this.key) };
    const certificate = await this.client().putCertificate(this.name, files);
    const name = objectName('certificate', this.name);
    await this.show(format, certificate, {
      table: ({ spec, status }) =>
        `${name} set: for ${spec.hosts.join(', ')}, until ${status.notAfter?.slice(0, 10)}\n`,
      names: () => [name],
    });
  }
}

export class CertCaCommand extends OutputCommand {
  static override paths = [['cert', 'authority']];
  static override usage = {
    category,
    description: 'Print the CA certificate for local host names.',
    details:
      'A browser that trusts it shows no warning for routes such as https://nas.lan. It has no rights in the cluster.',
    examples: [['For a browser, or curl --cacert', '$0 cert authority > orion.pem']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const format = this.outputFormat();
    const { localAuthorities } = await this.client().security();
    if (localAuthorities.length === 0) {
      throw new OrionError(
        'NOT_FOUND',
        'there is no local CA yet: a secure cluster creates one for the first route with `tls: auto` and a local host, such as nas.lan',
      );
    }
    await this.show(format, localAuthorities, { table: (all) => all.join(''), names: (all) => all });
  }
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw unreadable(file, messageOf(error), error);
  }
}
