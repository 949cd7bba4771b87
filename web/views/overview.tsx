// The cluster at a glance: problems and apps, and below them its machines.

import type { VNode } from 'preact';
import { causesOf } from '../../src/views/model/causes.ts';
import { store } from '../live/store.ts';
import { Apps } from '../overview/apps.tsx';
import { Icon } from '../ui/icon.tsx';
import { lazy } from '../ui/lazy.tsx';
import { Problems, useProblems } from './problems.tsx';

const Machines = lazy(async () => (await import('../overview/machines.tsx')).Machines);

export function Overview(): VNode {
  const causes = causesOf(store.world, store.wallMs);
  const problems = useProblems();
  const hasBanner = store.freshness.banner(performance.now(), String) !== undefined; // stale data, no quorum, or an alert of a peer
  return (
    <>
      <Problems problems={problems} />
      {problems.length === 0 && store.world.cluster !== undefined && !hasBanner && (
        <p class="notice good row">
          <Icon name="check" />
          No problems
        </p>
      )}
      <Apps causes={causes} />
      <Machines />
    </>
  );
}
