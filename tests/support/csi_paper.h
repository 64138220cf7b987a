/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A fake CSI driver in its own process. Its volumes are directories, which it stages and then
 * publishes. Staging the volume "unknown" fails, and so does any call without a grpc-timeout.
 *
 * It reports a limit of 5 volumes per node, or 6 if the directory "more" exists. If "nonsense"
 * exists, it reports a topology that is not a valid label, and if "labels" exists, 17 labels.
 *
 * Owner    the test; start/stop.
 */
#ifndef SUPPORT_CSI_PAPER_H
#define SUPPORT_CSI_PAPER_H

/* Listen on the Unix socket `path` and keep the volumes in `folder`. Returns the driver's PID. */
int csi_paper_start(const char *path, const char *folder);

void csi_paper_stop(int process);

#endif
