// The files of one moment or of the live data, a page of one directory at a time. Each can be downloaded, or restored alone.
// Those of the live data can be edited and uploaded.

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { limits } from '../../src/lib/limits.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { PathRestore, VolumeFiles } from '../../src/model/volumes/files-schema.ts';
import type { HistoryEntry, Moment } from '../../src/model/volumes/history-schema.ts';
import { failureText } from '../../src/views/live/failure-text.ts';
import { ask, line, write } from '../../src/views/model/questions.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { plural } from '../../src/views/model/wording.ts';
import { formatBytes, printable } from '../../src/views/text.ts';
import { timeText } from '../../src/views/time.ts';
import { settle } from '../actions/settle.tsx';
import { member } from '../federation/member.ts';
import { useOnce } from '../live/once.ts';
import { navigate, useParam } from '../router.ts';
import { client } from '../session/session.ts';
import { originOf } from '../session/transport.ts';
import { Icon } from '../ui/icon.tsx';
import { Pending } from '../ui/notices.tsx';
import { Empty, Panel } from '../ui/parts.tsx';
import { volumeText } from '../ui/text.tsx';
import { toast } from '../ui/toast.tsx';
import { FileEditor } from './file-editor.tsx';
import { childPath, filesPath, titleOf } from './places.ts';
import { UploadButton } from './upload.tsx';

/** Only spares photos and the like a useless button. The leader decides what is text. */
const notText = /\.(jpe?g|png|gif|webp|heic|ico|mp[34]|m[ko]v|flac|pdf|zip|[gx]z|tar|db|sqlite3?)$/i;

/** A hub passes on neither the content of files nor uploads. */
const isWritable = (moment: Moment | undefined): boolean => moment === undefined && member === undefined;

interface Place {
  /** Undefined for the live data. */
  readonly moment: Moment | undefined;
  readonly volume: string;
  readonly path: string;
}

export function Files({
  volumes,
  moment,
}: {
  readonly volumes: readonly Volume[];
  readonly moment: Moment | undefined;
}): VNode {
  const [[asked], [path], [after]] = [useParam('volume'), useParam('path'), useParam('after')];
  const [edited] = useParam('edit');
  const names =
    moment === undefined ? volumes.map(({ metadata }) => metadata.name) : Object.keys(moment.entries);
  const volume = names.find((name) => name === asked || names.length === 1);
  const parts = path.split('/').filter(Boolean);
  const isEditing = edited !== '' && isWritable(moment);
  return (
    <Panel
      title={printable(titleOf(moment)) + (moment === undefined ? '' : `, ${timeText(moment.time)}`)}
      aside={<a href={location.pathname}>Back to the timeline</a>}
    >
      <nav class="crumbs" aria-label="Path">
        {names.length > 1 && <a href={filesPath(moment)}>All volumes</a>}
        {volume !== undefined &&
          [volumeText(volume), ...parts].map((part, depth) => (
            <a href={filesPath(moment, { volume, path: parts.slice(0, depth).join('/') })}>
              {printable(part)}
            </a>
          ))}
        {isEditing && <a href={location.href}>{printable(edited)}</a>}
      </nav>
      {volume === undefined ? (
        <ul class="list items">
          {names.map((name) => (
            <li key={name}>
              <Icon name="disk" tone="accent" />
              <a class="name" href={filesPath(moment, { volume: name })}>
                {volumeText(name)}
              </a>
            </li>
          ))}
        </ul>
      ) : isEditing ? (
        <FileEditor
          key={location.search}
          volume={volume}
          path={childPath(path, edited)}
          back={filesPath(moment, { volume, path })}
        />
      ) : (
        <Directory key={location.search} moment={moment} volume={volume} path={path} after={after} />
      )}
    </Panel>
  );
}

function Directory({ moment, volume, path, after }: Place & { readonly after: string }): VNode {
  const at = moment?.entries[volume]?.id;
  const [writes, setWrites] = useState(0);
  const response = useOnce(
    () => client.volume(volume).files({ path, at, after: after || undefined }),
    `${at} ${writes}`,
  );
  const { files, next } = valueOf(response) ?? {};
  const pageAfter = (name: string): string => filesPath(moment, { volume, path, after: name });
  return (
    <>
      <Pending response={response} text="Reading the directory…" />
      {files !== undefined && (
        <div class="row">
          {isWritable(moment) && (
            <UploadButton volume={volume} path={path} onWritten={() => setWrites((count) => count + 1)} />
          )}
          <button onClick={() => void download({ moment, volume, path }, 'tar')}>
            {path === '' ? 'Download the volume' : 'Download this directory'}
          </button>
        </div>
      )}
      {(next !== undefined || after !== '') && (
        <div class="row spread">
          <input
            type="search"
            aria-label="Skip to a name"
            placeholder="Skip to a name"
            // The page begins after this text, so a whole name needs a shorter one.
            onKeyDown={({ key, currentTarget }) =>
              key === 'Enter' && navigate(pageAfter(currentTarget.value.slice(0, -1)))
            }
          />
          {next !== undefined && (
            <a class="button" href={pageAfter(next)}>
              Next files
            </a>
          )}
        </div>
      )}
      {files?.length === 0 && <Empty text="There are no files here." />}
      <ul class="list items files">
        {files?.map((file) => (
          <File key={file.name} file={file} moment={moment} volume={volume} path={path} />
        ))}
      </ul>
    </>
  );
}

/** `directory` has the file. */
function File({ file, ...directory }: Place & { readonly file: VolumeFiles['files'][number] }): VNode {
  const { name, type, sizeBytes, modified } = file;
  const place = { ...directory, path: childPath(directory.path, name) };
  const { moment, volume, path } = place;
  const isEditable = type === 'file' && sizeBytes <= limits.textFileBytesMax && !notText.test(name);
  const entry = moment?.entries[volume];
  const isDirectory = type === 'directory';
  const size = {
    file: formatBytes(sizeBytes),
    directory: 'Directory',
    link: 'Symbolic link',
    other: 'Special file',
  }[type];
  return (
    <li>
      <Icon name={isDirectory ? 'folder' : 'file'} tone={isDirectory ? 'accent' : 'dim'} />
      <div>
        {isDirectory ? (
          <a class="name" href={filesPath(moment, { volume, path })}>
            {printable(name)}
          </a>
        ) : (
          <p>{printable(name)}</p>
        )}
        <p class="dim small">
          {size} · {timeText(modified)}
        </p>
      </div>
      <div class="row small">
        {isEditable && isWritable(moment) && (
          <a class="button" href={filesPath(moment, { volume, path: directory.path, edit: name })}>
            Edit
          </a>
        )}
        {type === 'file' && <button onClick={() => void download(place)}>Download</button>}
        {isDirectory && <button onClick={() => void download(place, 'tar')}>Download</button>}
        {entry !== undefined && type !== 'other' && (
          <button onClick={() => confirmRestore(place, entry, isDirectory)}>Restore</button>
        )}
      </div>
    </li>
  );
}

/** The browser saves the file itself, so its size does not matter. */
async function download({ moment, volume, path }: Place, format?: 'tar'): Promise<void> {
  if (member !== undefined)
    return toast.set({
      text: `A hub does not pass files on. Download it from the dashboard of ${member}.`,
      tone: 'warn',
    });
  try {
    const { origin, pathname, search } = new URL(
      await client.volume(volume).fileUrl({ path, at: moment?.entries[volume]?.id, format }),
    );
    Object.assign(document.createElement('a'), {
      href: originOf(origin) + pathname + search,
      download: '',
    }).click();
  } catch (error) {
    toast.set({ text: failureText(error, 'page'), tone: 'bad' });
  }
}

function confirmRestore({ volume, path }: Place, { id, time }: HistoryEntry, isDirectory: boolean): void {
  const onProgress = ({ doneBytes }: PathRestore): void =>
    toast.set({ text: `Restoring ${path}: ${formatBytes(doneBytes)}`, tone: 'dim' });
  const restore = write(
    `restore ${path}`,
    (own) => own.volume(volume).restorePath({ at: id, path, onProgress }),
    ({ files }) => (files === 0 ? 'no file differs' : `${plural(files, 'file')} restored`),
  );
  const lines = [
    line(
      `${path} returns to its state of ${timeText(time)}.${isDirectory ? ' Files that were added since then stay.' : ''}`,
    ),
    line('The services keep running, and replaced files stay in the timeline for 7 days.', 'dim'),
    line('The files of a database only work together: restore all of its data instead.', 'dim'),
  ];
  settle(ask(`Restore this ${isDirectory ? 'directory' : 'file'}`, lines, [restore]));
}
