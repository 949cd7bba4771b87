// Creates, updates and deletes channels, and records their failures.

import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { ApplyResult, Manifest, ObjectChange } from '../../model/command.ts';
import { channelUses } from '../../model/security/secret-uses.ts';
import { rootOf } from '../../server/state/apply/outcome.ts';
import {
  type CommandOf,
  notFound,
  refused,
  stale,
  unmetPrecondition,
} from '../../server/state/apply/validate.ts';
import type { FeatureState, SectionApplier } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { channelLimits } from './limits.ts';
import type { ChannelCommand } from './schema.ts';

const applyChannels: SectionApplier = (overlay, { manifests, prune }) => {
  const changes = new Map<string, ObjectChange>();
  const issues: Issue[] = [];
  for (const [number, { owner, sections }] of manifests.entries()) {
    for (const [at, { name, ...spec }] of (sections?.channels ?? []).entries()) {
      const root = `${rootOf(manifests, number)}spec.channels[${at}]`;
      const existing = overlay.get('channel', name);
      if (changes.has(name) || (existing !== undefined && existing.metadata.owner !== owner)) {
        const message = `"${name}" is already listed by "${existing?.metadata.owner}": choose another name`;
        issues.push({ path: `${root}.name`, message });
      }
      for (const { path, secret } of channelUses(spec)) {
        const message = secretProblem(overlay, manifests, secret);
        if (message !== undefined) issues.push({ path: root + path, message });
      }
      const action = existing === undefined ? 'created' : same(existing.spec, spec) ? 'unchanged' : 'updated';
      changes.set(name, { kind: 'Channel', name, action });
      if (action === 'unchanged') continue;
      const metadata = existing?.metadata ?? overlay.metadata({ name, labels: {}, owner });
      overlay.put('channel', { kind: 'Channel', metadata, spec, status: {} });
    }
  }
  if (issues.length > 0) return refused('INVALID', ['channel-invalid'], issues.slice(0, limits.issuesMax));
  for (const channel of prune ? overlay.all('channel') : []) {
    const { name, owner } = channel.metadata;
    if (changes.has(name) || !manifests.some((one) => one.owner === owner)) continue;
    overlay.delete(channel);
    changes.set(name, { kind: 'Channel', name, action: 'deleted' });
  }
  if (overlay.all('channel').length > channelLimits.channelsMax)
    return refused('CONFLICT', ['limit-reached', 'Channel', channelLimits.channelsMax]);
  return { kind: 'applied', changes: [...changes.values()] };
};

function secretProblem(overlay: Overlay, manifests: readonly Manifest[], name: string): string | undefined {
  if (overlay.security.cluster?.mode !== 'locked')
    return 'an insecure cluster has no secrets: secure it with `orion cluster lock`';
  // Sections are applied in any order, so a generated secret may not exist yet.
  const isGenerated = manifests.some(({ sections }) => sections?.secrets?.some((one) => one.name === name));
  return isGenerated || overlay.get('secret', name) !== undefined
    ? undefined
    : `there is no secret "${name}": set it first, with \`orion secret set ${name}\``;
}

function deleteChannel(overlay: Overlay, command: CommandOf<'channel.delete'>): ApplyResult {
  const channel = overlay.get('channel', command.name);
  if (channel === undefined) return notFound('Channel', command.name);
  const unmet = unmetPrecondition(command, channel);
  if (unmet !== undefined) return unmet;
  overlay.delete(channel);
  return { kind: 'deleted' };
}

function reportChannel(overlay: Overlay, command: CommandOf<'channel.report'>): ApplyResult {
  const { name, resourceVersion, error } = command;
  const channel = overlay.get('channel', name);
  if (channel?.metadata.resourceVersion !== resourceVersion) return stale('the channel has changed');
  const since = channel.status.failure?.since ?? overlay.time;
  const status = error === undefined ? {} : { failure: { message: error, since } };
  overlay.put('channel', { ...channel, status });
  return { kind: 'done' };
}

export const channelState = {
  appliers: { 'channel.delete': deleteChannel, 'channel.report': reportChannel },
  sections: { channels: applyChannels },
  roles: { 'channel.delete': 'admin' },
} satisfies FeatureState<ChannelCommand>;
