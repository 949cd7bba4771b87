// `orion secret set|ls|rm`: values that services receive and that cannot be read back.

import { Option } from 'clipanion';
import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { randomLengths, randomSecret } from '../../../lib/random-secret.ts';
import { unreadable } from '../../../project/input-text.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { KindCommand } from '../inspect/kind-command.ts';

const category = 'Settings';

export class SecretSetCommand extends OutputCommand {
  static override paths = [['secret', 'set']];
  static override usage = {
    category,
    description: 'Set a secret. The replicas of services that use it are replaced.',
    details:
      'The secret is encrypted before it is sent, and cannot be read back. Only a secure cluster stores secrets. In a manifest, use `${secrets.NAME}` in `env`, or write it to a file with `files`.',
    examples: [
      ['From a file', '$0 secret set tls-key -f tls.key'],
      ['From standard input', 'pass show db | $0 secret set db-password -f -'],
      ['32 random letters and digits', '$0 secret set session-key --random'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  file = Option.String('-f,--file', {
    description: 'Read the secret from a file; - is standard input',
  });
  random = Option.Boolean('--random', false, {
    description: `Generate ${randomLengths.default} random letters and digits`,
  });

  protected override async run(): Promise<void> {
    const data = await this.#given();
    if (data.length > limits.secretBytesMax) {
      throw new OrionError(
        'TOO_LARGE',
        `it has ${data.length} bytes, and a secret holds at most ${limits.secretBytesMax}`,
      );
    }
    const secret = await this.client().putSecret(this.name, data);
    await this.showOutcome(secret, [objectName('secret', this.name)], 'set');
  }

  async #given(): Promise<Buffer> {
    if (this.random === (this.file !== undefined))
      throw new OrionError('USAGE', 'pass either -f FILE or --random');
    if (this.file === undefined) return Buffer.from(randomSecret({ random: randomLengths.default }));
    if (this.file === '-') return buffer(this.context.stdin);
    try {
      return readFileSync(this.file);
    } catch (error) {
      throw unreadable(this.file, messageOf(error), error);
    }
  }
}

export class SecretListCommand extends KindCommand {
  static override paths = [['secret', 'ls']];
  static override usage = {
    category,
    description: 'List the names of secrets.',
  };

  protected override async run(): Promise<void> {
    await this.showAll('Secret');
  }
}

export class SecretRemoveCommand extends OutputCommand {
  static override paths = [['secret', 'rm']];
  static override usage = {
    category,
    description: 'Delete a secret that no service uses.',
  };

  name = Option.String({ name: 'NAME' });

  protected override async run(): Promise<void> {
    await this.deleteObject('Secret', this.name);
  }
}
