/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/probe_service.h"

#include "support/confinement/confined_process.h"
#include "unit/unit.h"

/* probe_relay_test.c has the messages. */
TEST(the_probe_service_cannot_read_files_start_programs_or_write)
{
    confined_process_check(&probe_service_confinement, "/etc/passwd", NULL);
}
