// Which commands there are: one table for running them, for help, for what was meant, and for the shell's completion.
// Each is loaded when it is needed: `orion get` loads no other.

import type { CommandClass } from 'clipanion';
import type { Context } from './context.ts';

/** What a positional argument names: what a shell can offer there. `name`: an object of the kind before it. */
export type Word =
  | 'kind'
  | 'name'
  | 'service'
  | 'job'
  | 'run'
  /** A service, or `job/NAME`. */
  | 'workload'
  | 'node'
  | 'assignment'
  | 'setting'
  | 'token'
  | 'secret'
  | 'queue'
  | 'certificate'
  | 'peer'
  | 'context'
  | 'shell'
  | 'file'
  | 'other';

export interface CommandEntry {
  /** As it is typed: one word or two. */
  readonly path: string;
  readonly load: () => Promise<CommandClass<Context>>;
  /** Of its positional arguments, in order; the last one stands for all that follow, if the command takes more. */
  readonly words?: readonly Word[];
  /** For machines: no help speaks of it. */
  readonly isHidden?: true;
}

/** In the order of help. */
export const commands: readonly CommandEntry[] = [
  {
    path: 'apply',
    load: async () => (await import('./apply.ts')).ApplyCommand,
  },
  {
    path: 'diff',
    load: async () => (await import('./diff.ts')).DiffCommand,
  },
  {
    path: 'edit',
    load: async () => (await import('./edit.ts')).EditCommand,
    words: ['kind', 'name'],
  },
  {
    path: 'scale',
    load: async () => (await import('./scale.ts')).ScaleCommand,
    words: ['service', 'other'],
  },
  {
    path: 'rebalance',
    load: async () => (await import('./rebalance.ts')).RebalanceCommand,
  },
  {
    path: 'unbind',
    load: async () => (await import('./unbind.ts')).UnbindCommand,
    words: ['service'],
  },
  {
    path: 'restart',
    load: async () => (await import('./restart.ts')).RestartCommand,
    words: ['service'],
  },
  {
    path: 'start',
    load: async () => (await import('./start.ts')).StartCommand,
    words: ['service'],
  },
  {
    path: 'stop',
    load: async () => (await import('./stop.ts')).StopCommand,
    words: ['service'],
  },
  {
    path: 'export',
    load: async () => (await import('./export.ts')).ExportCommand,
    words: ['workload'],
  },
  {
    path: 'import',
    load: async () => (await import('./import.ts')).ImportCommand,
    words: ['file'],
  },
  {
    path: 'rollout status',
    load: async () => (await import('./rollout-status.ts')).RolloutStatusCommand,
    words: ['service'],
  },
  {
    path: 'rollout history',
    load: async () => (await import('./rollout-history.ts')).RolloutHistoryCommand,
    words: ['service'],
  },
  {
    path: 'rollout undo',
    load: async () => (await import('./rollout-undo.ts')).RolloutUndoCommand,
    words: ['service'],
  },
  {
    path: 'rollout promote',
    load: async () => (await import('./rollout-actions.ts')).RolloutPromoteCommand,
    words: ['service'],
  },
  {
    path: 'rollout pause',
    load: async () => (await import('./rollout-actions.ts')).RolloutPauseCommand,
    words: ['service'],
  },
  {
    path: 'rollout resume',
    load: async () => (await import('./rollout-actions.ts')).RolloutResumeCommand,
    words: ['service'],
  },
  {
    path: 'rollout abort',
    load: async () => (await import('./rollout-actions.ts')).RolloutAbortCommand,
    words: ['service'],
  },
  {
    path: 'delete',
    load: async () => (await import('./delete.ts')).DeleteCommand,
    words: ['kind', 'name'],
  },
  {
    path: 'run',
    load: async () => (await import('./job-run.ts')).RunCommand,
    words: ['job', 'other'],
  },
  {
    path: 'cancel',
    load: async () => (await import('./job-cancel.ts')).CancelCommand,
    words: ['run'],
  },
  {
    path: 'get',
    load: async () => (await import('./get.ts')).GetCommand,
    words: ['kind', 'name'],
  },
  {
    path: 'describe',
    load: async () => (await import('./describe.ts')).DescribeCommand,
    words: ['kind', 'name'],
  },
  {
    path: 'events',
    load: async () => (await import('./events.ts')).EventsCommand,
  },
  {
    path: 'logs',
    load: async () => (await import('./logs.ts')).LogsCommand,
    words: ['workload'],
  },
  {
    path: 'exec',
    load: async () => (await import('./exec.ts')).ExecCommand,
    words: ['service', 'other'],
  },
  {
    path: 'cp',
    load: async () => (await import('./cp.ts')).CpCommand,
    words: ['file'],
  },
  {
    path: 'forward',
    load: async () => (await import('./forward.ts')).ForwardCommand,
    words: ['service', 'other'],
  },
  {
    path: 'top',
    load: async () => (await import('./top.ts')).TopCommand,
    words: ['other', 'service'],
  },
  {
    path: 'why',
    load: async () => (await import('./why.ts')).WhyCommand,
    words: ['workload'],
  },
  {
    path: 'plan',
    load: async () => (await import('./plan.ts')).PlanCommand,
  },
  {
    path: 'wait',
    load: async () => (await import('./wait.ts')).WaitCommand,
    words: ['kind', 'name'],
  },
  {
    path: 'explain',
    load: async () => (await import('./explain.ts')).ExplainCommand,
    words: ['kind'],
  },
  {
    path: 'ui',
    load: async () => (await import('./ui.ts')).UiCommand,
  },
  {
    path: 'tui',
    load: async () => (await import('./tui.ts')).TuiCommand,
  },
  {
    path: 'setting set',
    load: async () => (await import('./setting.ts')).SettingSetCommand,
    words: ['setting', 'other'],
  },
  {
    path: 'setting get',
    load: async () => (await import('./setting.ts')).SettingGetCommand,
    words: ['setting'],
  },
  {
    path: 'setting ls',
    load: async () => (await import('./setting.ts')).SettingListCommand,
  },
  {
    path: 'setting rm',
    load: async () => (await import('./setting.ts')).SettingRemoveCommand,
    words: ['setting'],
  },
  {
    path: 'secret set',
    load: async () => (await import('./secret.ts')).SecretSetCommand,
    words: ['secret'],
  },
  {
    path: 'secret ls',
    load: async () => (await import('./secret.ts')).SecretListCommand,
  },
  {
    path: 'secret rm',
    load: async () => (await import('./secret.ts')).SecretRemoveCommand,
    words: ['secret'],
  },
  {
    path: 'queue push',
    load: async () => (await import('./queue-push.ts')).QueuePushCommand,
    words: ['queue', 'other'],
  },
  {
    path: 'queue ls',
    load: async () => (await import('./queue.ts')).QueueListCommand,
  },
  {
    path: 'queue peek',
    load: async () => (await import('./queue.ts')).QueuePeekCommand,
    words: ['queue'],
  },
  {
    path: 'queue dead',
    load: async () => (await import('./queue.ts')).QueueDeadCommand,
    words: ['queue'],
  },
  {
    path: 'queue next',
    load: async () => (await import('./queue.ts')).QueueNextCommand,
    words: ['queue'],
  },
  {
    path: 'queue ack',
    load: async () => (await import('./queue.ts')).QueueAckCommand,
    words: ['queue', 'other'],
  },
  {
    path: 'queue requeue',
    load: async () => (await import('./queue.ts')).QueueRequeueCommand,
    words: ['queue', 'other'],
  },
  {
    path: 'queue purge',
    load: async () => (await import('./queue.ts')).QueuePurgeCommand,
    words: ['queue'],
  },
  {
    path: 'version',
    load: async () => (await import('./version.ts')).VersionCommand,
  },
  {
    path: 'node cordon',
    load: async () => (await import('./node.ts')).NodeCordonCommand,
    words: ['node'],
  },
  {
    path: 'node uncordon',
    load: async () => (await import('./node.ts')).NodeUncordonCommand,
    words: ['node'],
  },
  {
    path: 'node drain',
    load: async () => (await import('./node.ts')).NodeDrainCommand,
    words: ['node'],
  },
  {
    path: 'node label',
    load: async () => (await import('./node.ts')).NodeLabelCommand,
    words: ['node', 'other'],
  },
  {
    path: 'node remove',
    load: async () => (await import('./node.ts')).NodeRemoveCommand,
    words: ['node'],
  },
  {
    path: 'cluster status',
    load: async () => (await import('./cluster-status.ts')).ClusterStatusCommand,
  },
  {
    path: 'cluster add',
    load: async () => (await import('./cluster-members.ts')).ClusterAddCommand,
    words: ['other'],
  },
  {
    path: 'cluster remove',
    load: async () => (await import('./cluster-members.ts')).ClusterRemoveCommand,
    words: ['peer'],
  },
  {
    path: 'cluster promote',
    load: async () => (await import('./cluster-members.ts')).ClusterPromoteCommand,
    words: ['peer'],
  },
  {
    path: 'cluster init',
    load: async () => (await import('../install/init-command.ts')).ClusterInitCommand,
  },
  {
    path: 'cluster join',
    load: async () => (await import('../install/join-command.ts')).ClusterJoinCommand,
    words: ['other'],
  },
  {
    path: 'cluster invite',
    load: async () => (await import('./security-commands.ts')).ClusterInviteCommand,
  },
  {
    path: 'cluster lock',
    load: async () => (await import('./lock.ts')).ClusterLockCommand,
  },
  {
    path: 'cluster transfer',
    load: async () => (await import('./cluster-transfer.ts')).ClusterTransferCommand,
    words: ['peer'],
  },
  { path: 'rehearse', load: async () => (await import('./rehearse.ts')).RehearseCommand },
  {
    path: 'cluster recover',
    load: async () => (await import('./cluster-recover.ts')).ClusterRecoverCommand,
  },
  {
    path: 'cert status',
    load: async () => (await import('./security-commands.ts')).CertStatusCommand,
  },
  {
    path: 'cert set',
    load: async () => (await import('./certificates.ts')).CertSetCommand,
    words: ['certificate'],
  },
  {
    path: 'cert authority',
    load: async () => (await import('./certificates.ts')).CertAuthorityCommand,
  },
  {
    path: 'cert rotate',
    load: async () => (await import('./security-commands.ts')).CertRotateCommand,
  },
  {
    path: 'backup',
    load: async () => (await import('./backup.ts')).BackupCommand,
    words: ['file'],
  },
  {
    path: 'restore',
    load: async () => (await import('./restore.ts')).RestoreCommand,
    words: ['file'],
  },
  {
    path: 'context ls',
    load: async () => (await import('./context-commands.ts')).ContextListCommand,
  },
  {
    path: 'login',
    load: async () => (await import('./login.ts')).LoginCommand,
  },
  {
    path: 'whoami',
    load: async () => (await import('./token.ts')).WhoAmICommand,
  },
  {
    path: 'token create',
    load: async () => (await import('./token.ts')).TokenCreateCommand,
  },
  {
    path: 'token ls',
    load: async () => (await import('./token.ts')).TokenListCommand,
  },
  {
    path: 'token revoke',
    load: async () => (await import('./token.ts')).TokenRevokeCommand,
    words: ['token'],
  },
  {
    path: 'context use',
    load: async () => (await import('./context-commands.ts')).ContextUseCommand,
    words: ['context'],
  },
  {
    path: 'context add',
    load: async () => (await import('./context-commands.ts')).ContextAddCommand,
    words: ['other', 'other'],
  },
  {
    path: 'context rm',
    load: async () => (await import('./context-commands.ts')).ContextRemoveCommand,
    words: ['context'],
  },
  {
    path: 'completion',
    load: async () => (await import('./completion.ts')).CompletionCommand,
    words: ['shell'],
  },
  {
    path: '__complete',
    load: async () => (await import('./complete.ts')).CompleteCommand,
    isHidden: true,
  },
  {
    path: 'dev',
    load: async () => (await import('./dev.ts')).DevCommand,
  },
  {
    path: 'init',
    load: async () => (await import('./init.ts')).InitCommand,
  },
  {
    path: 'peer start',
    load: async () => (await import('./peer-start.ts')).PeerStartCommand,
  },
  {
    path: 'agent start',
    load: async () => (await import('./agent-start.ts')).AgentStartCommand,
  },
  {
    path: 'agent stop',
    load: async () => (await import('./agent-stop.ts')).AgentStopCommand,
  },
  {
    path: 'doctor',
    load: async () => (await import('../install/doctor-command.ts')).DoctorCommand,
  },
  {
    path: 'upgrade',
    load: async () => (await import('../install/upgrade-command.ts')).UpgradeCommand,
  },
  {
    path: 'uninstall',
    load: async () => (await import('../install/uninstall-command.ts')).UninstallCommand,
  },
  {
    path: 'debug log',
    load: async () => (await import('./debug-log.ts')).DebugLogCommand,
    words: ['file'],
  },
];

/** The command that `args` begin with, the longest path first; undefined when there is none. */
export function findCommand(args: readonly string[]): CommandEntry | undefined {
  const typed = (count: number): string => args.slice(0, count).join(' ');
  return commands.find(({ path }) => path === typed(2)) ?? commands.find(({ path }) => path === typed(1));
}

/**
 * The command that `args` name although options stand before or within its path, as in `--yes cluster remove pi-3`, and the words
 * that then follow the path; undefined when there is none.
 */
export function findMisplaced(
  args: readonly string[],
): { readonly entry: CommandEntry; readonly words: readonly string[] } | undefined {
  const plain = [...args.keys()].filter((i) => args[i]?.startsWith('-') === false);
  for (const start of plain.keys()) {
    const entry = findCommand(plain.slice(start).map((i) => args[i] ?? ''));
    if (entry === undefined) continue;
    const path = new Set(plain.slice(start, start + entry.path.split(' ').length));
    return { entry, words: args.filter((_, i) => !path.has(i)) };
  }
  return undefined;
}

/** The commands that begin with `word` and another one, as `cluster …`. */
export function commandsOf(word: string): readonly CommandEntry[] {
  return commands.filter(({ path }) => path.startsWith(`${word} `));
}
