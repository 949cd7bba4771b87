// The control plane: quorum, feature level, alerts, and each peer's lag and disk.

import type { VNode } from 'preact';
import { alertNameOf } from '../../src/views/explain/alert-text.ts';
import { grouped } from '../../src/views/model/wording.ts';
import { listView } from '../../src/views/pages/kind-list.ts';
import { formatBytes, printable } from '../../src/views/text.ts';
import { timeText } from '../../src/views/time.ts';
import { store } from '../live/store.ts';
import { StandbyPeers } from '../session/standby.tsx';
import { Empty, Panel, Tile } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { Badge, withCode } from '../ui/text.tsx';
import { QuorumTile } from './quorum.tsx';

export function Cluster(): VNode {
  const { cluster } = store.world;
  if (cluster === undefined) return <Empty text="Waiting for the leader…" />;
  const { term, commitIndex, log, alarms, level = { active: 1, supported: 1 } } = cluster;
  return (
    <>
      <div class="tiles">
        <QuorumTile />
        <Tile title="Commit index" value={grouped(commitIndex)}>
          in term {term}
        </Tile>
        <Tile title="Log on disk" value={formatBytes(log.bytes)}>
          {grouped(log.lastIndex - log.base)} entries
        </Tile>
        <Tile title="Feature level" value={level.active}>
          {level.active < level.supported
            ? `level ${level.supported} waits for all members`
            : 'the highest of this version'}
        </Tile>
      </div>
      <StandbyPeers />
      <Table label="Peers" body={listView('Peer').body(store.context())} />
      <Panel title="Alerts of peers">
        {alarms.length === 0 && <p class="dim">No peer reports a problem.</p>}
        {alarms.map((problem) => (
          <p>
            <Badge text={alertNameOf(problem)} tone="bad" /> <strong>{printable(problem.peer)}</strong> since{' '}
            {timeText(problem.sinceMs)}: {withCode(problem.message)}
          </p>
        ))}
      </Panel>
    </>
  );
}
