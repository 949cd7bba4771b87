// `orion node …`: maintenance of one node.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { parseDuration } from '../../../lib/duration.ts';
import type { Node, Service } from '../../../model/objects.ts';
import { isWitness } from '../../../model/scheduling/witness.ts';
import { activeBindings, unbindHint } from '../../../model/services/binding.ts';
import { parseLabelChanges } from '../../../views/explain/label-changes.ts';
import { exitFailed, exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { type LiveLine, progressSteps } from '../../output/live-lines.ts';
import { verboseOption } from '../../output/output.ts';
import { followDrain } from './drain-follow.ts';
import { LeavingVolumes } from './drain-volumes.ts';

abstract class NodeCommand extends OutputCommand {
  name = Option.String({ name: 'NAME' });

  /** `outcome` is the text after the node's name. */
  protected async report(write: Promise<Node>, outcome: string): Promise<void> {
    await this.showOutcome(await write, [objectName('node', this.name)], outcome);
  }

  /** Shows the progress of the node's drain, and returns whether it has finished. `command` follows it again. */
  protected async followDrain(client: OrionClient, command: string, timeout?: string): Promise<boolean> {
    const timeoutMs = timeout === undefined ? undefined : parseDuration(timeout, '--timeout');
    const { stderr } = this.context;
    const lines = this.liveLines();
    const say = (text: string): void => lines.note(this.named(text));
    const show = (all: readonly LiveLine[]): void =>
      lines.show(all.map((one) => ({ ...one, text: this.named(one.text) })));
    await this.readVolumeNames().catch(() => undefined); // The drain has begun, and may cause an election.
    const volumes = new LeavingVolumes(client, {
      node: this.name,
      lines: { show, note: say },
      steps: progressSteps(stderr),
    });
    const progress = (text: string): void => volumes.showCount(text);
    const end = await interruptible(async (stop) => {
      const timer = timeoutMs === undefined ? undefined : setTimeout(() => stop.abort('late'), timeoutMs);
      try {
        const outcome = await followDrain(client, this.name, { signal: stop.signal, say, progress, volumes });
        if (outcome === 'stopped') lines.expand();
        return outcome === 'stopped' && stop.signal.reason === 'late' ? 'late' : outcome;
      } finally {
        clearTimeout(timer);
        volumes.close();
      }
    });
    if (end === 'drained') return true;
    this.exitCode = end === 'stopped' ? exitInterrupted : exitFailed;
    const drain = `the drain of ${objectName('node', this.name)}`;
    const follow = `Follow it: ${command}`;
    const messages = {
      stopped: `detached; the drain continues. ${follow}`,
      late: `error: ${drain} is not done within ${timeout}, and continues. ${follow}`,
      blocked: `error: ${drain} is blocked by what is listed above, and continues once that is resolved`,
      cancelled: `error: ${drain} was cancelled: it takes replicas again`,
    };
    this.say(messages[end]);
    return false;
  }
}

export class NodeCordonCommand extends NodeCommand {
  static override paths = [['node', 'cordon']];
  static override usage = {
    category: 'Cluster',
    description: 'Place no new replicas on a node.',
    details: 'Existing replicas keep running. Undo it with `node uncordon`.',
    examples: [['Cordon a node before maintenance', '$0 node cordon pi-2']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.report(this.client().cordon(this.name), 'takes no new replicas');
  }
}

export class NodeUncordonCommand extends NodeCommand {
  static override paths = [['node', 'uncordon']];
  static override usage = {
    category: 'Cluster',
    description: 'Use a node again after `node cordon` or `node drain`.',
    details: 'This also ends a drain. Replicas that moved stay where they are.',
    examples: [['pi-2 is back', '$0 node uncordon pi-2']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.report(this.client().uncordon(this.name), 'takes replicas again');
  }
}

export class NodeDrainCommand extends NodeCommand {
  static override paths = [['node', 'drain']];
  static override usage = {
    category: 'Cluster',
    description: 'Move the replicas of a node to other nodes.',
    details:
      'The node takes no new replicas until `node uncordon`. Each replacement starts first, and the old replica stops once it is ready. Volumes move without loss, and their services stop for the last copy. Replicas that are bound to the node by a host directory, or fit no other node, stay until the deadline; without --deadline, they stay. Programs with `restart: never` also stay until they end. --wait exits with status 1 if the drain is blocked and has no deadline ahead, or after --timeout; the drain itself continues. It is refused if the quorum needs this machine.',
    examples: [
      ['Before pi-2 is switched off', '$0 node drain pi-2 --wait'],
      ['Stop what is left after ten minutes', '$0 node drain pi-2 --deadline 10m --wait'],
    ] as [string, string][],
  };

  deadline = Option.String('--deadline', {
    description: 'When to stop the replicas that are left: 30s, 10m, 1h',
  });
  force = Option.Boolean('--force', false, { description: 'Drain it even if the quorum needs this machine' });
  wait = Option.Boolean('--wait', false, {
    description: 'Show progress and wait until the node is empty, or the drain is blocked',
  });
  timeout = Option.String('--timeout', {
    description: 'How long to wait: 30s, 5m, 1h (default: no limit; implies --wait)',
  });
  override verbose = verboseOption();

  protected override async run(): Promise<void> {
    const deadlineSeconds =
      this.deadline === undefined ? undefined : Math.ceil(parseDuration(this.deadline, '--deadline') / 1_000);
    const timeoutMs = this.timeout === undefined ? undefined : parseDuration(this.timeout, '--timeout');
    const waits = this.wait || timeoutMs !== undefined;
    const client = this.client();
    const follow = `orion node drain ${this.name}${this.force ? ' --force' : ''} --wait`;
    const more = waits ? '' : `. Follow it: ${follow}`;
    const services = waits ? [] : (await client.listAll('services')).items;
    const drained = client.drain(this.name, { deadlineSeconds, force: this.force });
    await this.report(drained, `is being drained${more}`);
    if (!waits) return this.#listBound(services, await drained);
    await this.followDrain(client, follow, this.timeout);
  }

  #listBound(services: readonly Service[], drained: Node): void {
    for (const service of services) {
      if (!activeBindings(service).some(({ node }) => node === this.name)) continue;
      const name = objectName('service', service.metadata.name);
      this.say(`${name} does not move, because its data is on this node: ${unbindHint(service, drained)}`);
    }
  }
}

export class NodeLabelCommand extends NodeCommand {
  static override paths = [['node', 'label']];
  static override usage = {
    category: 'Cluster',
    description: 'Set or remove labels of a node.',
    details:
      'The labels stay when the agent restarts, and take precedence over its --label options. Replicas whose placement no longer permits the node move.',
    examples: [
      ['Set two labels', '$0 node label pi-2 disk=ssd zone=attic'],
      ['Remove a label', '$0 node label pi-2 zone-'],
    ] as [string, string][],
  };

  labels = Option.Rest({ name: 'KEY=VALUE|KEY-', required: 1 });

  protected override async run(): Promise<void> {
    const labels = parseLabelChanges(this.labels);
    await this.report(this.client().label(this.name, labels), 'labelled');
  }
}

export class NodeTrustCommand extends NodeCommand {
  static override paths = [['node', 'trust']];
  static override usage = {
    category: 'Cluster',
    description: 'Let a node do the work that leads to admin rights.',
    details:
      'In a secure cluster, only trusted nodes fetch and plan followed repositories that have credentials or the role admin, and build images of privileged services. Voters are trusted by default.',
    examples: [['pi-4 is the only arm64 machine', '$0 node trust pi-4']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.report(this.client().trust(this.name), 'is trusted');
  }
}

export class NodeUntrustCommand extends NodeCommand {
  static override paths = [['node', 'untrust']];
  static override usage = {
    category: 'Cluster',
    description: 'Keep the work that leads to admin rights away from a node.',
    details:
      'Undoes `node trust`, and overrides the default. The node still runs every service that is placed on it. Replace the credentials that it has had if you doubt it.',
    examples: [['pi-4 is in the garden shed', '$0 node untrust pi-4']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    await this.report(this.client().untrust(this.name), 'is not trusted');
  }
}

export class NodeWitnessCommand extends NodeCommand {
  static override paths = [['node', 'witness']];
  static override usage = {
    category: 'Cluster',
    description: 'Let a machine only vote.',
    details:
      'A witness gets no replicas, copies, builds or shared address, serves no ports, stores no images, and needs no container engine. A node that has apps or copies is drained first, and this command waits for that. It is refused if the other machines are too few for the copies of a volume.',
    examples: [
      ['pi-3 is too small for apps', '$0 node witness pi-3'],
      ['Use it for apps again', '$0 node witness pi-3 --off'],
    ] as [string, string][],
  };

  off = Option.Boolean('--off', false, { description: 'Make it an ordinary node again' });

  protected override async run(): Promise<void> {
    const client = this.client();
    if (this.off) return this.report(client.witness(this.name, false), 'is no witness');
    const node = await client.witness(this.name, true);
    if (!isWitness(node)) {
      this.say(`${objectName('node', this.name)} is drained first; \`--off\` cancels that`);
      if (!(await this.followDrain(client, `orion node witness ${this.name}`))) return;
    }
    await this.report(client.get('nodes', this.name), 'is a witness');
  }
}
