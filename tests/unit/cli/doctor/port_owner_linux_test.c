/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/port_owner_linux.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

static void only_the_listening_program_owns_a_port(void **cmocka_state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int file = socket(AF_INET, SOCK_STREAM, 0);

    (void)cmocka_state;
    assert_int_equal(prctl(PR_SET_NAME, "listener"), 0);
    assert_int_equal(bind(file, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(file, (struct sockaddr *)&address, &size), 0);
    assert_false(port_owner_is(ntohs(address.sin_port), "listener"));
    assert_int_equal(listen(file, 1), 0);
    assert_true(port_owner_is(ntohs(address.sin_port), "listener"));
    assert_false(port_owner_is(ntohs(address.sin_port), "reckon"));
    close(file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_listening_program_owns_a_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
