// The buttons that fail over the volumes of a lost node.

import type { VNode } from 'preact';
import type { Volume } from '../../src/model/objects.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { type Command, commandsFor } from '../actions/commands.ts';

const failoversMax = 3;

export const Failovers = ({ volumes }: { readonly volumes: readonly Volume[] }): VNode => (
  <>
    {failoversOf(volumes).map(({ label, run }) => (
      <button key={label} class="primary" onClick={run}>
        {label}
      </button>
    ))}
  </>
);

/** One command for each group of volumes that could continue on another node. */
function failoversOf(volumes: readonly Volume[]): readonly Command[] {
  const covered = new Set<string>();
  const commands: Command[] = [];
  for (const volume of volumes) {
    const ref = refOf(volume);
    const command = !covered.has(ref.name) && commandsFor(ref).find(({ key }) => key === 'F');
    if (!command) continue;
    for (const name of volume.status.groupedWith ?? []) covered.add(name);
    const label = `Fail over ${volume.metadata.owner ?? ref.name}`;
    commands.push({
      ...command,
      label: commands.some((one) => one.label === label) ? `Fail over ${ref.name}` : label,
    });
  }
  return commands.slice(0, failoversMax);
}
