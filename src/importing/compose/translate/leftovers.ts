// Gives every key that the translation did not read a comment (F2 of field.ts). A key that is not listed here may be
// essential, or misspelled, so it is urgent.

import { type Findings, shown, type Urgency } from '../../draft.ts';
import type { Field } from '../load/field.ts';

const known: readonly (readonly [keys: RegExp, urgency: Urgency, hint?: string])[] = [
  [
    /^(?:develop|attach|annotations|ports|depends_on|healthcheck\.start_interval|volumes\.consistency)\b/,
    'note',
  ],
  [
    /^(?:deploy\.(?:labels|endpoint_mode|update_config|rollback_config)|(?:volumes|networks|secrets|configs)\.[^.]+\.(?:labels|name|attachable))\b/,
    'note',
  ],
  [/^build\.(?:cache_from|cache_to|tags|labels|platforms|provenance|sbom)\b/, 'note'],
  [/^build\.(?:no_cache|network|extra_hosts|shm_size|ulimits|secrets)\b/, 'check'],
  [/^logging\b/, 'note', 'orion keeps its output: orion logs'],
  [/^healthcheck\b/, 'check', 'The health check of its image applies as it is.'],
  [/^deploy\.placement\b/, 'check', 'Label the nodes, and write placement.'],
  [/^platform$/, 'check', "It runs the image for its node's architecture."],
  [
    /^volumes\.(?:options|bind|volume)\b/,
    'check',
    'SELinux labels and propagation apply only to paths that an admin adds to a service.',
  ],
  [
    /^(?:cpu\w*|mem\w*|oom_\w*|pids_limit|blkio_config|storage_opt|cgroup\w*|uts|isolation|pull_refresh_after)\b/,
    'check',
  ],
  [
    /^(?:dns\w*|domainname|hostname|extra_hosts|mac_address|networks|secrets|configs|deploy\.(?:resources|restart_policy))\b/,
    'check',
  ],
  [/^(?:pre_start|post_start|pre_stop)$/, 'todo', 'Use hooks, or a one-shot step.'],
];

/** `keys`: those that lead to `field`, for the comment. */
export function reportLeftovers(field: Field, findings: Findings, keys: readonly string[] = []): void {
  for (const [path, part] of field.unread(keys)) {
    const value = part.toJSON();
    const isEmpty = value === '' || (typeof value === 'object' && Object.keys(value ?? {}).length === 0);
    if (isEmpty || path.at(-1)?.startsWith('x-') === true) continue;
    const name = path.join('.');
    const [, urgency = 'todo', hint] = known.find(([pattern]) => pattern.test(name)) ?? [];
    findings.add(urgency, `Left out: ${name}: ${shown(value)}${hint === undefined ? '' : `. ${hint}`}`);
  }
}
