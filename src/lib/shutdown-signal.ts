// The signal that notifies an agent of a machine shutdown. The agent stops its replicas, and the cluster replaces them.

export const shutdownSignal = 'SIGUSR2';
