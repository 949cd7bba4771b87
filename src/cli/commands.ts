// The table of commands, used for dispatch, help, suggestions and shell completion. Commands load lazily, so
// `orion get` loads no other.

import type { CommandClass } from 'clipanion';
import type { Context } from './context.ts';

/** The type of a positional argument, for shell completion. `name`: an object of the preceding kind. */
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
  | 'volume'
  | 'target'
  | 'alert'
  | 'channel'
  | 'peer'
  | 'cluster'
  | 'context'
  | 'shell'
  | 'file'
  | 'other';

export interface CommandEntry {
  /** As it is typed: one word or two. */
  readonly path: string;
  readonly load: () => Promise<CommandClass<Context>>;
  /** Types of the positional arguments, in order. The last one applies to any further arguments. */
  readonly words?: readonly Word[];
  /** Its first argument may be `app/NAME`. */
  readonly takesApps?: true;
  /** Internal, or an alias: not listed in help. */
  readonly isHidden?: true;
}

/** In the order of help. */
export const commands: readonly CommandEntry[] = [
  {
    path: 'start',
    load: async () => (await import('./commands/services/start.ts')).StartCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'adopt',
    load: async () => (await import('./commands/adopt/adopt.ts')).AdoptCommand,
    words: ['file'],
  },
  {
    path: 'stop',
    load: async () => (await import('./commands/services/stop.ts')).StopCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'restart',
    load: async () => (await import('./commands/services/restart.ts')).RestartCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'update',
    load: async () => (await import('./commands/apps/update.ts')).UpdateCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'apply',
    load: async () => (await import('./commands/services/apply.ts')).ApplyCommand,
  },
  {
    path: 'diff',
    load: async () => (await import('./commands/services/diff.ts')).DiffCommand,
  },
  {
    path: 'edit',
    load: async () => (await import('./commands/services/edit.ts')).EditCommand,
    words: ['kind', 'name'],
  },
  {
    path: 'scale',
    load: async () => (await import('./commands/services/scale.ts')).ScaleCommand,
    words: ['service', 'other'],
  },
  {
    path: 'env set',
    load: async () => (await import('./commands/services/env.ts')).EnvSetCommand,
    words: ['service', 'other'],
  },
  {
    path: 'env unset',
    load: async () => (await import('./commands/services/env.ts')).EnvUnsetCommand,
    words: ['service', 'other'],
  },
  {
    path: 'rebalance',
    load: async () => (await import('./commands/services/rebalance.ts')).RebalanceCommand,
  },
  {
    path: 'unbind',
    load: async () => (await import('./commands/services/unbind.ts')).UnbindCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'export',
    load: async () => (await import('./commands/services/export.ts')).ExportCommand,
    words: ['workload'],
    takesApps: true,
  },
  {
    path: 'eject',
    load: async () => (await import('./commands/eject/eject.ts')).EjectCommand,
    words: ['workload'],
    takesApps: true,
  },
  {
    path: 'import',
    load: async () => (await import('./commands/services/import.ts')).ImportCommand,
    words: ['file'],
  },
  {
    path: 'rollout status',
    load: async () => (await import('./commands/services/rollout-status.ts')).RolloutStatusCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'rollout history',
    load: async () => (await import('./commands/services/rollout-history.ts')).RolloutHistoryCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'rollout undo',
    load: async () => (await import('./commands/services/rollout-undo.ts')).RolloutUndoCommand,
    words: ['service'],
    takesApps: true,
  },
  {
    path: 'rollout promote',
    load: async () => (await import('./commands/services/rollout-actions.ts')).RolloutPromoteCommand,
    words: ['service'],
  },
  {
    path: 'rollout pause',
    load: async () => (await import('./commands/services/rollout-actions.ts')).RolloutPauseCommand,
    words: ['service'],
  },
  {
    path: 'rollout resume',
    load: async () => (await import('./commands/services/rollout-actions.ts')).RolloutResumeCommand,
    words: ['service'],
  },
  {
    path: 'rollout abort',
    load: async () => (await import('./commands/services/rollout-actions.ts')).RolloutAbortCommand,
    words: ['service'],
  },
  {
    path: 'delete',
    load: async () => (await import('./commands/services/delete.ts')).DeleteCommand,
    words: ['kind', 'name'],
    takesApps: true,
  },
  {
    path: 'run',
    load: async () => (await import('./commands/jobs/job-run.ts')).RunCommand,
    words: ['job', 'other'],
  },
  {
    path: 'cancel',
    load: async () => (await import('./commands/jobs/job-cancel.ts')).CancelCommand,
    words: ['run'],
  },
  {
    path: 'volume copy',
    load: async () => (await import('./commands/volumes/tasks.ts')).VolumeCopyCommand,
    words: ['volume'],
    takesApps: true,
  },
  {
    path: 'volume verify',
    load: async () => (await import('./commands/volumes/tasks.ts')).VolumeVerifyCommand,
    words: ['volume'],
    takesApps: true,
  },
  {
    path: 'volume move',
    load: async () => (await import('./commands/volumes/tasks.ts')).VolumeMoveCommand,
    words: ['volume', 'node'],
    takesApps: true,
  },
  {
    path: 'volume failover',
    load: async () => (await import('./commands/volumes/failover.ts')).VolumeFailoverCommand,
    words: ['volume'],
    takesApps: true,
  },
  {
    path: 'volume accept',
    load: async () => (await import('./commands/volumes/accept.ts')).VolumeAcceptCommand,
    words: ['volume'],
  },
  {
    path: 'volume backup',
    load: async () => (await import('./commands/volumes/tasks.ts')).VolumeBackupCommand,
    words: ['volume'],
    takesApps: true,
  },
  {
    path: 'volume test',
    load: async () => (await import('./commands/volumes/tasks.ts')).VolumeTestCommand,
    words: ['volume'],
    takesApps: true,
  },
  {
    path: 'volume history',
    load: async () => (await import('./commands/volumes/history.ts')).VolumeHistoryCommand,
    words: ['volume'],
    takesApps: true,
  },
  {
    path: 'volume restore',
    load: async () => (await import('./commands/volumes/restore.ts')).VolumeRestoreCommand,
    words: ['volume'],
    takesApps: true,
  },
  {
    path: 'volume recover',
    load: async () => (await import('./commands/volumes/recover.ts')).VolumeRecoverCommand,
  },
  {
    path: 'volume ls',
    load: async () => (await import('./commands/volumes/ls.ts')).VolumeLsCommand,
    words: ['volume'],
  },
  {
    path: 'volume forget',
    load: async () => (await import('./commands/volumes/history.ts')).VolumeForgetCommand,
    words: ['volume', 'other'],
  },
  {
    path: 'volume import',
    load: async () => (await import('./commands/volumes/import.ts')).VolumeImportCommand,
    words: ['volume'],
  },
  {
    path: 'volume export',
    load: async () => (await import('./commands/volumes/export.ts')).VolumeExportCommand,
    words: ['volume'],
  },
  {
    path: 'target add',
    load: async () => (await import('./commands/volumes/target-add.ts')).TargetAddCommand,
    words: ['other'],
  },
  {
    path: 'target default',
    load: async () => (await import('./commands/volumes/target-default.ts')).TargetDefaultCommand,
    words: ['target'],
  },
  {
    path: 'target accept',
    load: async () => (await import('./commands/volumes/target.ts')).TargetAcceptCommand,
    words: ['target'],
  },
  {
    path: 'target test',
    load: async () => (await import('./commands/volumes/target.ts')).TargetTestCommand,
    words: ['target'],
  },
  {
    path: 'target check',
    load: async () => (await import('./commands/volumes/target.ts')).TargetCheckCommand,
    words: ['target'],
  },
  {
    path: 'status',
    load: async () => (await import('./commands/inspect/status.ts')).StatusCommand,
  },
  {
    path: 'get',
    load: async () => (await import('./commands/inspect/get.ts')).GetCommand,
    words: ['kind', 'name'],
    takesApps: true,
  },
  {
    path: 'describe',
    load: async () => (await import('./commands/inspect/describe.ts')).DescribeCommand,
    words: ['kind', 'name'],
    takesApps: true,
  },
  {
    path: 'events',
    load: async () => (await import('./commands/inspect/events.ts')).EventsCommand,
  },
  {
    path: 'logs',
    load: async () => (await import('./commands/inspect/logs.ts')).LogsCommand,
    words: ['workload'],
    takesApps: true,
  },
  {
    path: 'exec',
    load: async () => (await import('./commands/inspect/exec.ts')).ExecCommand,
    words: ['service', 'other'],
  },
  {
    path: 'cp',
    load: async () => (await import('./commands/inspect/cp.ts')).CpCommand,
    words: ['file'],
  },
  {
    path: 'forward',
    load: async () => (await import('./commands/inspect/forward.ts')).ForwardCommand,
    words: ['service', 'other'],
  },
  {
    path: 'top',
    load: async () => (await import('./commands/inspect/top.ts')).TopCommand,
    words: ['other', 'service'],
    takesApps: true,
  },
  {
    path: 'why',
    load: async () => (await import('./commands/inspect/why.ts')).WhyCommand,
    words: ['workload'],
    takesApps: true,
  },
  {
    path: 'ask',
    load: async () => (await import('./commands/assistant/ask.ts')).AskCommand,
    words: ['other'],
  },
  {
    path: 'mcp',
    load: async () => (await import('./commands/assistant/mcp.ts')).McpCommand,
  },
  {
    path: 'chat',
    load: async () => (await import('./commands/assistant/chat.ts')).ChatCommand,
    words: ['other'],
  },
  {
    path: 'plan',
    load: async () => (await import('./commands/inspect/plan.ts')).PlanCommand,
  },
  {
    path: 'wait',
    load: async () => (await import('./commands/inspect/wait.ts')).WaitCommand,
    words: ['kind', 'name'],
    takesApps: true,
  },
  {
    path: 'explain',
    load: async () => (await import('./commands/inspect/explain.ts')).ExplainCommand,
    words: ['kind'],
  },
  {
    path: 'schema',
    load: async () => (await import('./commands/inspect/schema.ts')).SchemaCommand,
  },
  {
    path: 'ui',
    load: async () => (await import('./commands/inspect/ui.ts')).UiCommand,
  },
  {
    path: 'dashboard',
    load: async () => (await import('./commands/inspect/ui.ts')).UiCommand,
    isHidden: true,
  },
  {
    path: 'tui',
    load: async () => (await import('./commands/inspect/tui.ts')).TuiCommand,
  },
  {
    path: 'setting set',
    load: async () => (await import('./commands/access/setting.ts')).SettingSetCommand,
    words: ['setting', 'other'],
  },
  {
    path: 'setting get',
    load: async () => (await import('./commands/access/setting.ts')).SettingGetCommand,
    words: ['setting'],
  },
  {
    path: 'setting ls',
    load: async () => (await import('./commands/access/setting.ts')).SettingListCommand,
  },
  {
    path: 'setting rm',
    load: async () => (await import('./commands/access/setting.ts')).SettingRemoveCommand,
    words: ['setting'],
  },
  {
    path: 'secret set',
    load: async () => (await import('./commands/access/secret.ts')).SecretSetCommand,
    words: ['secret'],
  },
  {
    path: 'secret ls',
    load: async () => (await import('./commands/access/secret.ts')).SecretListCommand,
  },
  {
    path: 'secret rm',
    load: async () => (await import('./commands/access/secret.ts')).SecretRemoveCommand,
    words: ['secret'],
  },
  {
    path: 'queue push',
    load: async () => (await import('./commands/jobs/queue-push.ts')).QueuePushCommand,
    words: ['queue', 'other'],
  },
  {
    path: 'queue ls',
    load: async () => (await import('./commands/jobs/queue.ts')).QueueListCommand,
  },
  {
    path: 'queue peek',
    load: async () => (await import('./commands/jobs/queue.ts')).QueuePeekCommand,
    words: ['queue'],
  },
  {
    path: 'queue dead',
    load: async () => (await import('./commands/jobs/queue.ts')).QueueDeadCommand,
    words: ['queue'],
  },
  {
    path: 'queue next',
    load: async () => (await import('./commands/jobs/queue.ts')).QueueNextCommand,
    words: ['queue'],
  },
  {
    path: 'queue ack',
    load: async () => (await import('./commands/jobs/queue.ts')).QueueAckCommand,
    words: ['queue', 'other'],
  },
  {
    path: 'queue requeue',
    load: async () => (await import('./commands/jobs/queue.ts')).QueueRequeueCommand,
    words: ['queue', 'other'],
  },
  {
    path: 'queue purge',
    load: async () => (await import('./commands/jobs/queue.ts')).QueuePurgeCommand,
    words: ['queue'],
  },
  {
    path: 'cluster init',
    load: async () => (await import('./install/init-command.ts')).ClusterInitCommand,
  },
  {
    path: 'cluster invite',
    load: async () => (await import('./commands/access/security-commands.ts')).ClusterInviteCommand,
  },
  {
    path: 'cluster join',
    load: async () => (await import('./install/join-command.ts')).ClusterJoinCommand,
    words: ['other'],
  },
  {
    path: 'cluster status',
    load: async () => (await import('./commands/cluster/cluster-status.ts')).ClusterStatusCommand,
  },
  {
    path: 'version',
    load: async () => (await import('./commands/cluster/version.ts')).VersionCommand,
  },
  {
    path: 'node cordon',
    load: async () => (await import('./commands/cluster/node.ts')).NodeCordonCommand,
    words: ['node'],
  },
  {
    path: 'node uncordon',
    load: async () => (await import('./commands/cluster/node.ts')).NodeUncordonCommand,
    words: ['node'],
  },
  {
    path: 'node drain',
    load: async () => (await import('./commands/cluster/node.ts')).NodeDrainCommand,
    words: ['node'],
  },
  {
    path: 'node label',
    load: async () => (await import('./commands/cluster/node.ts')).NodeLabelCommand,
    words: ['node', 'other'],
  },
  {
    path: 'node trust',
    load: async () => (await import('./commands/cluster/node.ts')).NodeTrustCommand,
    words: ['node'],
  },
  {
    path: 'node untrust',
    load: async () => (await import('./commands/cluster/node.ts')).NodeUntrustCommand,
    words: ['node'],
  },
  {
    path: 'node witness',
    load: async () => (await import('./commands/cluster/node.ts')).NodeWitnessCommand,
    words: ['node'],
  },
  {
    path: 'node disk add',
    load: async () => (await import('./commands/cluster/node-disk.ts')).NodeDiskAddCommand,
    words: ['node'],
  },
  {
    path: 'node disk rm',
    load: async () => (await import('./commands/cluster/node-disk.ts')).NodeDiskRemoveCommand,
    words: ['node'],
  },
  {
    path: 'node disk accept',
    load: async () => (await import('./commands/cluster/node-disk.ts')).NodeDiskAcceptCommand,
    words: ['node'],
  },
  {
    path: 'node remove',
    load: async () => (await import('./commands/cluster/node-remove.ts')).NodeRemoveCommand,
    words: ['node'],
  },
  { path: 'git follow', load: async () => (await import('./commands/git/follow.ts')).GitFollowCommand },
  { path: 'git ls', load: async () => (await import('./commands/git/manage.ts')).GitListCommand },
  { path: 'git sync', load: async () => (await import('./commands/git/sync.ts')).GitSyncCommand },
  { path: 'git pause', load: async () => (await import('./commands/git/manage.ts')).GitPauseCommand },
  { path: 'git resume', load: async () => (await import('./commands/git/manage.ts')).GitResumeCommand },
  { path: 'git rm', load: async () => (await import('./commands/git/manage.ts')).GitRemoveCommand },
  {
    path: 'channel test',
    words: ['channel'],
    load: async () => (await import('./commands/cluster/channel.ts')).ChannelTestCommand,
  },
  {
    path: 'address set',
    load: async () => (await import('./commands/cluster/address.ts')).AddressSetCommand,
  },
  {
    path: 'address keep',
    load: async () => (await import('./commands/cluster/address.ts')).AddressKeepCommand,
  },
  {
    path: 'address unset',
    load: async () => (await import('./commands/cluster/address.ts')).AddressUnsetCommand,
  },
  {
    path: 'silence',
    load: async () => (await import('./commands/cluster/silence.ts')).SilenceCommand,
    words: ['alert', 'other'],
  },
  {
    path: 'cluster add',
    load: async () => (await import('./commands/cluster/cluster-members.ts')).ClusterAddCommand,
    words: ['other'],
  },
  {
    path: 'cluster remove',
    load: async () => (await import('./commands/cluster/cluster-members.ts')).ClusterRemoveCommand,
    words: ['peer'],
  },
  {
    path: 'cluster promote',
    load: async () => (await import('./commands/cluster/cluster-members.ts')).ClusterPromoteCommand,
    words: ['peer'],
  },
  {
    path: 'image push',
    load: async () => (await import('./commands/images/push.ts')).ImagePushCommand,
  },
  {
    path: 'release upload',
    load: async () => (await import('./commands/cluster/release.ts')).ReleaseUploadCommand,
    words: ['file'],
  },
  {
    path: 'cluster lock',
    load: async () => (await import('./commands/access/lock.ts')).ClusterLockCommand,
  },
  {
    path: 'cluster transfer',
    load: async () => (await import('./commands/cluster/cluster-transfer.ts')).ClusterTransferCommand,
    words: ['peer'],
  },
  {
    path: 'cluster prevail',
    load: async () => (await import('./commands/cluster/cluster-prevail.ts')).ClusterPrevailCommand,
  },
  { path: 'rehearse', load: async () => (await import('./commands/cluster/rehearse.ts')).RehearseCommand },
  {
    path: 'cluster takeover',
    load: async () => (await import('./install/takeover/command.ts')).ClusterTakeoverCommand,
  },
  {
    path: 'cluster recover',
    load: async () => (await import('./commands/cluster/cluster-recover.ts')).ClusterRecoverCommand,
  },
  {
    path: 'cert status',
    load: async () => (await import('./commands/access/security-commands.ts')).CertStatusCommand,
  },
  {
    path: 'cert set',
    load: async () => (await import('./commands/access/certificates.ts')).CertSetCommand,
    words: ['certificate'],
  },
  {
    path: 'cert authority',
    load: async () => (await import('./commands/access/certificates.ts')).CertCaCommand,
  },
  {
    path: 'cert rotate',
    load: async () => (await import('./commands/access/security-commands.ts')).CertRotateCommand,
  },
  {
    path: 'cluster backup',
    load: async () => (await import('./commands/cluster/cluster-backup.ts')).ClusterBackupCommand,
  },
  {
    path: 'cluster recovery-sheet',
    load: async () => (await import('./install/sheet/sheet-command.ts')).RecoverySheetCommand,
  },
  {
    path: 'cluster fetch-backup',
    load: async () => (await import('./install/fetch-backup-command.ts')).FetchBackupCommand,
    words: ['file', 'file'],
  },
  {
    path: 'backup',
    load: async () => (await import('./commands/cluster/backup.ts')).BackupCommand,
    words: ['file'],
  },
  {
    path: 'restore',
    load: async () => (await import('./commands/cluster/restore.ts')).RestoreCommand,
    words: ['file'],
  },
  {
    path: 'federation invite',
    load: async () => (await import('./commands/cluster/federation.ts')).FederationInviteCommand,
  },
  {
    path: 'federation join',
    load: async () => (await import('./commands/cluster/federation.ts')).FederationJoinCommand,
  },
  {
    path: 'federation leave',
    load: async () => (await import('./commands/cluster/federation.ts')).FederationLeaveCommand,
  },
  {
    path: 'federation remove',
    load: async () => (await import('./commands/cluster/federation.ts')).FederationRemoveCommand,
    words: ['cluster'],
  },
  {
    path: 'context ls',
    load: async () => (await import('./commands/access/context-commands.ts')).ContextListCommand,
  },
  {
    path: 'login',
    load: async () => (await import('./commands/access/login.ts')).LoginCommand,
  },
  {
    path: 'whoami',
    load: async () => (await import('./commands/access/token.ts')).WhoAmICommand,
  },
  {
    path: 'token create',
    load: async () => (await import('./commands/access/token.ts')).TokenCreateCommand,
  },
  {
    path: 'token invite',
    load: async () => (await import('./commands/access/token-invite.ts')).TokenInviteCommand,
  },
  {
    path: 'token ls',
    load: async () => (await import('./commands/access/token.ts')).TokenListCommand,
  },
  {
    path: 'token revoke',
    load: async () => (await import('./commands/access/token.ts')).TokenRevokeCommand,
    words: ['token'],
  },
  {
    path: 'context use',
    load: async () => (await import('./commands/access/context-commands.ts')).ContextUseCommand,
    words: ['context'],
  },
  {
    path: 'context add',
    load: async () => (await import('./commands/access/context-commands.ts')).ContextAddCommand,
    words: ['other', 'other'],
  },
  {
    path: 'context rm',
    load: async () => (await import('./commands/access/context-commands.ts')).ContextRemoveCommand,
    words: ['context'],
  },
  {
    path: 'completion',
    load: async () => (await import('./completion.ts')).CompletionCommand,
    words: ['shell'],
  },
  {
    path: 'vscode install',
    load: async () => (await import('./commands/vscode-install.ts')).VscodeInstallCommand,
  },
  {
    path: '__git-remote',
    load: async () => (await import('./deploy/remote-helper.ts')).RemoteHelperCommand,
    isHidden: true,
  },
  {
    path: 'dev',
    load: async () => (await import('./dev/command.ts')).DevCommand,
  },
  {
    path: 'init',
    load: async () => (await import('./commands/services/init.ts')).InitCommand,
  },
  {
    path: 'peer start',
    load: async () => (await import('./commands/cluster/peer-start.ts')).PeerStartCommand,
  },
  {
    path: 'agent start',
    load: async () => (await import('./commands/cluster/agent-start.ts')).AgentStartCommand,
  },
  {
    path: 'agent stop',
    load: async () => (await import('./commands/cluster/agent-stop.ts')).AgentStopCommand,
  },
  {
    path: 'doctor',
    load: async () => (await import('./install/doctor-command.ts')).DoctorCommand,
  },
  {
    path: 'upgrade',
    load: async () => (await import('./install/upgrade-command.ts')).UpgradeCommand,
  },
  {
    path: 'uninstall',
    load: async () => (await import('./install/uninstall-command.ts')).UninstallCommand,
  },
  {
    path: 'debug log',
    load: async () => (await import('./commands/cluster/debug-log.ts')).DebugLogCommand,
    words: ['file'],
  },
];

/** The command that `args` begin with, the longest path first; undefined when there is none. */
export function findCommand(args: readonly string[], table = commands): CommandEntry | undefined {
  const typed = (count: number): string => args.slice(0, count).join(' ');
  return [3, 2, 1].flatMap((count) => table.find(({ path }) => path === typed(count)) ?? [])[0];
}

/** The commands that begin with `word` and another one, as `cluster …`. */
export function commandsOf(word: string): readonly CommandEntry[] {
  return commands.filter(({ path }) => path.startsWith(`${word} `));
}
