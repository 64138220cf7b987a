/* SPDX-License-Identifier: Apache-2.0 */
#include "security/kubelet/request_names.h"

#include "base/bytes.h"
#include "support/foreign_pem.h"
#include "unit/unit.h"

TEST(dns_names_and_addresses_are_listed)
{
    static const char request[] =
        "-----BEGIN CERTIFICATE REQUEST-----\n"
        "MIHLMH8CAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhAC4CttAB3785lEtCnsiw\n"
        "jkk4WHKiAgQ6Pvfi9fFy+u7OoEAwPgYJKoZIhvcNAQkOMTEwLzAtBgNVHREEJjAk\n"
        "ggpuMS5leGFtcGxlhwTAAAIBhxAgAQ24AAAAAAAAAAAAAAABMAUGAytlcANBAAkI\n"
        "Vrp56uH7cgJY/peBvFR+QD+gpUrFEd/ik2+jUdZXiA4Z6tR+O5l9AiVkKX768N53\n"
        "slCPIZHaxc+t3AQNrgI=\n"
        "-----END CERTIFICATE REQUEST-----\n";
    struct request_names names;

    assert_int_equal(request_names_decode(bytes_of_string(request), &names, NULL), ERR_OK);
    assert_int_equal(names.count, 3);
    assert_string_equal(names.dns_names[0], "n1.example");
    assert_null(names.dns_names[1]);
    assert_string_equal(names.ip_addresses[0], "192.0.2.1");
    assert_string_equal(names.ip_addresses[1], "2001:db8::1");
}

TEST(a_uri_is_refused)
{
    static const char request[] =
        "-----BEGIN CERTIFICATE REQUEST-----\n"
        "MIG2MGoCAQAwDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhALs03Z/hWCYJRzmUbW4j\n"
        "whQvKrifS5WYRfGHwFSEcJlQoCswKQYJKoZIhvcNAQkOMRwwGjAYBgNVHREEETAP\n"
        "ggFhhgpyZWNrb246Ly9hMAUGAytlcANBAD3NGAGfLkSPKT6cO17D5KOUwd86GDQE\n"
        "L66X66/wouV1CN77pzRO6JM0/pVxcNRnMrwq91/xU2ixs3rKFIMa5Ak=\n"
        "-----END CERTIFICATE REQUEST-----\n";
    struct request_names names;

    assert_int_equal(request_names_decode(bytes_of_string(request), &names, NULL), ERR_INVALID);
}

TEST(names_must_be_well_formed_and_within_the_limits)
{
    static const struct {
        const char *names;
        enum err result;
    } rows[] = {
        {"<32:DNS:a#>", ERR_OK}, {"<33:DNS:a#>", ERR_TOO_MANY}, {"DNS:<253*a>", ERR_OK},
        {"DNS:<254*a>", ERR_INVALID}, {"DER:30028200", ERR_INVALID}, /* An empty DNS name. */
        {"DER:30058203610062", ERR_INVALID},                         /* A DNS name with a NUL. */
        {"DER:30058703616263", ERR_INVALID}, /* An IP address of three bytes. */
        {"DER:0500", ERR_MALFORMED},         /* Not a list of names. */
    };
    struct request_names names;

    FOR_ROWS (rows) {
        ASSERT_ROW(request_names_decode(foreign_pem_request("a", REPEAT(rows[row].names)), &names,
                       NULL) == rows[row].result);
    }
    assert_int_equal(
        request_names_decode(foreign_pem_request("a", "DNS:four"), &names, NULL), ERR_OK);
    assert_string_equal(names.dns_names[0], "four");
}
