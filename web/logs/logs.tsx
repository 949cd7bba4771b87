// The merged logs of a service's replicas, of a job, a run or an app.

import './logs.css';
import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { withoutEscapes } from '../../src/lib/escapes.ts';
import { limits } from '../../src/lib/limits.ts';
import { appNameOf, serviceNameOfMember } from '../../src/model/apps.ts';
import { loggedAppOf, type LogLine } from '../../src/protocol/agent/logs.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { mayDo } from '../actions/abilities.ts';
import { store } from '../live/store.ts';
import { useParam } from '../router.ts';
import { downloadText } from '../ui/download.ts';
import { withCode } from '../ui/text.tsx';
import { asText, Lines, writerOf } from './lines.tsx';
import { useLogStream } from './stream.ts';

const tailDefault = 1_000;
const tails = [limits.logTailLines, tailDefault, limits.logTailLinesMax];
/** The pause in typing after which the nodes are asked. */
const typingMs = 300;

/** `source`: the name of a service, `job/NAME`, `run/NAME` or `app/NAME`. */
export function Logs({ source }: { readonly source: string }): VNode {
  const [search, setSearch] = useParam('search');
  const [replicaText, setReplica] = useParam('replica');
  const [member, setMember] = useParam('service');
  const [kind, setKind] = useParam('log');
  const [tailText, setTail] = useParam('tail');
  const [isFollowing, setFollowing] = useState(true);
  const [isWrapped, setWrapped] = useState(() => matchMedia('(width < 48rem)').matches);
  const tail = tails.find((one) => String(one) === tailText) ?? tailDefault;
  const members = membersOf(loggedAppOf(source));
  const isService = !source.includes('/');
  const access = isService && kind === 'access';
  const replica = replicaText === '' || access ? undefined : Number(replicaText); // requests are logged for the whole service
  const { buffer, problem, isComplete } = useLogStream({
    source,
    replica,
    tail,
    previous: kind === 'previous',
    access,
    search: useSettled(search),
  });
  useMemo(() => buffer.search(search, member), [buffer, search, member]);
  const { shown } = buffer;
  const noLines = isComplete ? 'This log is empty.' : 'No lines yet. New ones appear here.';
  const noMatch = isComplete ? 'No line matches the search.' : 'No line matches the search so far.';

  return (
    <section class="logs stack" aria-label="Logs">
      <div class="row">
        <input
          type="search"
          aria-label="Search logs"
          placeholder="Search logs"
          maxLength={limits.logGrepChars}
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        {replica !== undefined && (
          <button type="button" title="Show all replicas" onClick={() => setReplica('')}>
            Replica {replica} ×
          </button>
        )}
        {members.length > 1 && (
          <select
            aria-label="Service"
            value={member}
            onChange={(event) => setMember(event.currentTarget.value)}
          >
            <option value="">All services</option>
            {members.map((one) => (
              <option key={one}>{one}</option>
            ))}
          </select>
        )}
        {(isService || members.length > 0) && (
          <select
            aria-label="Kind of log"
            value={kind}
            onChange={(event) => setKind(event.currentTarget.value)}
          >
            <option value="">Output</option>
            <option value="previous">Earlier runs</option>
            {isService && <option value="access">Requests</option>}
          </select>
        )}
        <select
          aria-label="Lines of each replica to start with"
          value={tail}
          onChange={(event) => setTail(event.currentTarget.value)}
        >
          {tails.map((one) => (
            <option key={one} value={one}>
              Last {one.toLocaleString()}
            </option>
          ))}
        </select>
        <button type="button" aria-pressed={isFollowing} onClick={() => setFollowing(!isFollowing)}>
          Follow
        </button>
      </div>
      {problem !== undefined && (
        <p class="notice warn" role="alert">
          {withCode(problem)}
        </p>
      )}
      <Lines
        buffer={buffer}
        isFollowing={isFollowing}
        isWrapped={isWrapped}
        onFollow={setFollowing}
        emptyText={problem === undefined ? (search === '' ? noLines : noMatch) : ''}
      />
      <div class="row spread small">
        <p class="dim">
          {shown.length.toLocaleString()} {search !== '' && 'matching '}
          {shown.length === 1 ? 'line' : 'lines'}
          {buffer.dropped > 0 && ', older ones were dropped'}
        </p>
        <div class="row">
          <button type="button" aria-pressed={isWrapped} onClick={() => setWrapped(!isWrapped)}>
            Wrap lines
          </button>
          <button
            type="button"
            class="quiet"
            disabled={shown.length === 0}
            onClick={() => download(source, shown)}
          >
            Download
          </button>
        </div>
      </div>
    </section>
  );
}

/** The readable services and jobs of an app, by their names in its log. */
function membersOf(app: string | undefined): readonly string[] {
  const { services, objects } = store.world;
  return app === undefined
    ? []
    : [...services.values(), ...objects.Job.values()]
        .filter((one) => appNameOf(one) === app && mayDo(refOf(one), 'logs'))
        .map(serviceNameOfMember)
        .toSorted();
}

/** `text`, once the user has stopped typing it. */
function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), typingMs);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

function download(source: string, lines: readonly LogLine[]): void {
  const text = lines
    .map((one) => `${writerOf(one)} ${one.time} ${asText(withoutEscapes(one.line))}\n`)
    .join('');
  downloadText(`${source}.log`, text);
}
