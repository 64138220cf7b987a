/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of pod_checks_linux.
 */
#ifndef CLI_DOCTOR_POD_CHECKS_LINUX_IMPL_H
#define CLI_DOCTOR_POD_CHECKS_LINUX_IMPL_H

#include "agent/stream/pod_dial_linux.h"
#include "base/doc.h"
#include "cli/doctor/pod_checks_linux.h"

/* The port of the pod's first network probe; 0 if it has none. */
uint16_t pod_checks_probe_port(const struct doc *pod);

/* Connect from the host to `target`, in the pod with the namespace `netns`, as the probes do. */
MUST_USE enum err pod_checks_test_probes(const char *netns, struct bytes pod,
    struct pod_dial_target target, struct doctor_finding *finding, struct error *error);

#endif
