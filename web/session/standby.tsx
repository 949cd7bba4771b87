// Warns of peers to which this page could not move, while there is still time to accept their certificates.

import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { hub } from './session.ts';
import { originOf, ping } from './transport.ts';

export function StandbyPeers(): VNode | null {
  const [origins, setOrigins] = useState<readonly string[]>([]);
  useEffect(() => {
    const check = (): void => void unreachablePeers().then(setOrigins, () => setOrigins([]));
    check();
    addEventListener('focus', check);
    return () => removeEventListener('focus', check);
  }, []);
  if (origins.length === 0) return null;
  return (
    <p class="notice warn">
      This page cannot fail over to{' '}
      {origins.map((origin, at) => (
        <span key={origin}>
          {at > 0 && ', '}
          <a href={`${origin}/livez`} target="_blank" rel="noreferrer">
            {new URL(origin).host}
          </a>
        </span>
      ))}
      . {location.protocol === 'https:' && 'If a peer is up, open its link once and accept the certificate. '}
      If it joined recently, reload this page.
    </p>
  );
}

async function unreachablePeers(): Promise<readonly string[]> {
  await hub.cluster();
  if (hub.sharedUrl !== undefined && originOf(hub.sharedUrl) === location.origin) return []; // The address fails over.
  const origins = [...new Set(hub.clusterPeers.map(originOf))];
  const responses = await Promise.allSettled(origins.map((origin) => ping(origin)));
  return origins.filter((_origin, at) => responses[at]?.status === 'rejected');
}
