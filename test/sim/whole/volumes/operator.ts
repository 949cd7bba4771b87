// The user of the simulated volumes, who gives random commands, and who deals with the faults that orion leaves to a user.
// Commands are planned by the code of their routes.

import { planAcceptance } from '../../../../src/features/places/routes.ts';
import { isMissing, type VolumeFacts } from '../../../../src/features/volumes/control/copies.ts';
import { restoreIntentFor } from '../../../../src/features/volumes/control/failover-plan.ts';
import { chooseManually } from '../../../../src/features/volumes/control/failover.ts';
import { isHeldBack } from '../../../../src/features/volumes/control/faults.ts';
import { groupIn } from '../../../../src/features/volumes/control/groups.ts';
import { entriesOnNodes } from '../../../../src/features/volumes/history.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import type { CommandBody } from '../../../../src/model/command.ts';
import { parseManifests } from '../../../../src/model/manifest/manifest.ts';
import type { Volume } from '../../../../src/model/objects.ts';
import { defaultPlace, placeOf } from '../../../../src/model/volumes/places.ts';
import type { VolumeLedger } from './ledger.ts';

export const volumeNames = ['data', 'files'];
export const failoverMs = 10_000;

export function applyingVolumes(names: readonly string[], policy: object): CommandBody {
  const store = {
    name: 'store',
    path: '/srv',
    command: '/bin/program good',
    mounts: names.map((volume) => ({ volume })),
  };
  const spec = {
    services: [store],
    volumes: names.map((name) => ({ name, everySeconds: 2, ...policy })),
  };
  const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'store' }, spec };
  return {
    kind: 'manifest.apply',
    manifests: parseManifests(JSON.stringify(manifest), 'json'),
    prune: false,
  };
}

export const applying = (copies: number): CommandBody =>
  applyingVolumes(volumeNames, {
    copies,
    failover: { afterSeconds: failoverMs / 1_000, maxAgeSeconds: 900 },
  });

export class Operator {
  readonly #prng: Prng;
  readonly #ledger: VolumeLedger;
  #operations = 0;

  constructor(prng: Prng, ledger: VolumeLedger) {
    this.#prng = prng;
    this.#ledger = ledger;
  }

  /** Undefined if its route would refuse it. */
  randomCommand(facts: VolumeFacts): CommandBody | undefined {
    const volume = this.#pick([...facts.view.table('volume').values()]);
    const node = this.#pick([...facts.view.nodes.values()])?.metadata.name;
    if (volume === undefined || node === undefined) return undefined;
    const { name } = volume.metadata;
    const commands: readonly (() => CommandBody | undefined)[] = [
      () => ({ kind: 'node.drain', name: node }),
      () => ({ kind: 'node.schedule', name: node, schedulable: true }),
      () => ({ kind: 'node.acceptDisk', name: node, disk: defaultPlace }),
      () => ({ kind: 'volume.begin', id: this.#nextId(), operation: 'move', name, to: node }),
      () => applying(this.#prng.chance(0.5) ? 1 : 2),
      () => this.failover(volume, facts, node),
      () => this.#accept(volume, facts),
      () => this.restore(volume, facts),
    ];
    return this.#pick(commands)?.();
  }

  /** The next step towards a service that runs, if one is needed. */
  repair(facts: VolumeFacts): CommandBody | undefined {
    const { view, states } = facts;
    for (const node of view.nodes.values()) {
      const { name } = node.metadata;
      if (node.spec.schedulable === false) return { kind: 'node.schedule', name, schedulable: true };
      const { problem, isGivenUp } = placeOf(node) ?? {};
      if (problem?.kind === 'missing' && !isGivenUp)
        return { kind: 'node.acceptDisk', name, disk: defaultPlace };
    }
    const volumes = [...view.table('volume').values()];
    const volume = volumes.find((one) => isMissing(one, states));
    if (volume === undefined) return this.#unite(volumes);
    const acceptance = this.#prng.chance(0.5) ? this.#accept(volume, facts) : undefined;
    return acceptance ?? this.failover(volume, facts, undefined) ?? this.restore(volume, facts);
  }

  /** A restore while the owner was down may have left the volumes of the service on two nodes. */
  #unite([first, second]: readonly Volume[]): CommandBody | undefined {
    const to = second?.status.node;
    return first === undefined || to === undefined || first.status.node === to
      ? undefined
      : { kind: 'volume.begin', id: this.#nextId(), operation: 'move', name: first.metadata.name, to };
  }

  failover(volume: Volume, facts: VolumeFacts, to: string | undefined): CommandBody | undefined {
    const wishes = { name: volume.metadata.name, ...(to !== undefined && { to }) };
    const choice = chooseManually(groupIn(facts.view, volume), wishes, facts);
    return choice.kind === 'chosen'
      ? this.#chosen({ kind: 'volume.failover', ...choice.failover })
      : undefined;
  }

  #accept(volume: Volume, facts: VolumeFacts): CommandBody | undefined {
    return isHeldBack(volume, facts) ? this.#chosen(planAcceptance(volume, undefined, facts)) : undefined;
  }

  restore(volume: Volume, facts: VolumeFacts): CommandBody | undefined {
    const entry = this.#pick(entriesOnNodes(facts.states, volume));
    if (entry === undefined || entry.kind === 'backup') return undefined;
    const { name } = volume.metadata;
    return this.#chosen({
      kind: 'volume.begin',
      id: this.#nextId(),
      operation: 'restore',
      name,
      to: entry.node,
      sources: { [name]: entry.source },
      ...(restoreIntentFor(volume, facts)?.isOwnerOutdated && { isOwnerOutdated: true }),
    });
  }

  #chosen(command: CommandBody): CommandBody {
    this.#ledger.userChose();
    return command;
  }

  #nextId(): string {
    this.#operations += 1;
    return `operation-${this.#operations}`;
  }

  #pick<Item>(items: readonly Item[]): Item | undefined {
    return items.length === 0 ? undefined : items[this.#prng.int({ from: 0, to: items.length })];
  }
}
