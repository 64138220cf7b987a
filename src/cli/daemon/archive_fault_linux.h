/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The last resort for an archive that is damaged while the server runs. LMDB maps the file, so a
 * truncation, a read error or a damaged page raises a signal instead of returning an error.
 *
 * Thread   call on the main thread, before others start.
 */
#ifndef CLI_DAEMON_ARCHIVE_FAULT_LINUX_H
#define CLI_DAEMON_ARCHIVE_FAULT_LINUX_H

/* From now on, a fault inside a mapped archive names the file and exits with EXIT_CODE_DAMAGED.
 * Other faults keep their effect. */
void archive_fault_catch(void);

#endif
