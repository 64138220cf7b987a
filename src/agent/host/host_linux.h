/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Linux machine that we run on: /proc, /etc/os-release, uname(2), statvfs(3).
 *
 * Thread   any; blocks for a moment.
 */
#ifndef AGENT_HOST_HOST_LINUX_H
#define AGENT_HOST_HOST_LINUX_H

#include "agent/host/host_facts.h"

/* What cannot be read stays empty or 0. */
void host_linux_read(const char *data_dir, struct host_facts *out_machine);

/* Whether mounts can be made read-only with all below them (Linux 5.12). */
bool host_linux_has_deep_read_only(void);

/* The built-in runtime handler: "runc", or "crun" if only that is installed. NULL: neither is. */
const char *host_linux_oci_runtime(void);

/* How loaded it is. */
void host_linux_load(const char *data_dir, struct host_load *out_load);

/* The address from which this machine reaches `address` ("host:port"); "" where it does not. */
void host_linux_address(const char *address, char out_address[HOST_TEXT_MAX]);

/* The IPv4 address of the interface that has the default route or, without one, of the first
 * interface with a carrier that is neither loopback nor a container bridge; "" where there is none.
 */
void host_linux_primary_address(char out_address[HOST_TEXT_MAX]);

/* The address of IPv6 on the link that has `address`, by which others reach this machine; "" where
 * there is none. */
void host_linux_address6(const char *address, char out_address[HOST_TEXT_MAX]);

#endif
