/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/child/dns_service.h"

#include "support/confinement/confined_process.h"
#include "unit/unit.h"

/* dns_relay_test.c has the messages. */
TEST(the_dns_service_cannot_read_files_start_programs_or_write)
{
    confined_process_check(&dns_service_confinement, "/etc/passwd", NULL);
}
