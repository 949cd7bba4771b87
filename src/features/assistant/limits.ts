// Bounds of the assistant, each named with its unit.

export const assistantLimits = {
  questionCharsMax: 2_000,
  messagesMax: 200,
  /** Conversations through one leader at a time. */
  chatsMax: 16,
  /** Includes the time to wake the model. */
  chatMs: 1_800_000,
  /** Of a model's event stream, which takes about 250 bytes for each token. */
  responseBytesMax: 16 * 1_024 * 1_024,
  errorBytesMax: 16 * 1_024,
  /** Nodes whose gateway is tried for one request. */
  gatewaysMax: 3,
  /** The leader sends an empty piece this often, so that a client can tell a slow model from a lost peer. */
  keepAliveMs: 5_000,

  /** The part of the context that a prompt leaves for the reply: a quarter, up to this. */
  replyTokensMax: 2_048,
  /** Of one result of `orion mcp`. */
  factTokensMax: 8_000,
  lineCharsMax: 400,
  rowsMax: 200,
  /** Services and jobs that a prompt describes in detail. */
  subjectsMax: 3,

  logLines: 40,
  logLinesMax: 200,
  /** Of one replica, before masking. */
  logCharsMax: 32_000,
  logNodesMax: 8,
  logReplicasPerNodeMax: 2,
  /** Logs that one agent masks at a time. */
  maskedLogsMax: 12,
  logMs: 15_000,
  /** Services and jobs whose last report an agent remembers. */
  reportsMax: 256,

  /** Fits one message of every type of channel. */
  explanationCharsMax: 700,
  explanationMs: 600_000,
  busyPauseMs: 10_000,
} as const;
