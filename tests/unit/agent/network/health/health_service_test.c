/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/health/health_service.h"

#include "support/confinement/confined_process.h"
#include "unit/unit.h"

/* health_relay_test.c has the messages. */
TEST(the_health_service_cannot_read_files_start_programs_or_write)
{
    confined_process_check(&health_service_confinement, "/etc/passwd", NULL);
}
