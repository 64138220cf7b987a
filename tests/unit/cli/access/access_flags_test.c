/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/access/access_flags.h"

#include <stdio.h>

#include "unit/unit.h"

TEST(flags_have_the_defaults_of_kubernetes_and_need_their_webhook)
{
    static struct arguments arguments;
    struct api_access_flags flags;

    arguments.access_webhook_denied_ttl = "1s";
    assert_non_null(strstr(access_flags_read(&arguments, false, &flags), "need --authorization-"));
    arguments.access_webhook_config_file = "file";
    assert_null(access_flags_read(&arguments, false, &flags));
    assert_true(flags.webhooks[REVIEW_ACCESS].is_v1beta1);
    assert_int_equal(flags.webhooks[REVIEW_ACCESS].accepted_ttl_ms, 300000);
    assert_int_equal(flags.webhooks[REVIEW_ACCESS].rejected_ttl_ms, 1000);
    assert_non_null(strstr(access_flags_read(&arguments, true, &flags), "--api off"));
    arguments.access_webhook_denied_ttl = "soon";
    assert_non_null(strstr(access_flags_read(&arguments, false, &flags), "duration"));
}

TEST(load_balancers_are_named_by_address)
{
    static struct arguments arguments = {.given[FLAG_proxy_protocol_from] = true};
    struct api_access_flags flags;

    (void)snprintf(arguments.proxy_protocol_from.text, sizeof arguments.proxy_protocol_from.text,
        "10.0.0.100,fd00::/64");
    assert_null(access_flags_read(&arguments, false, &flags));
    (void)snprintf(arguments.proxy_protocol_from.text, sizeof arguments.proxy_protocol_from.text,
        "balancer.example.org");
    assert_non_null(strstr(access_flags_read(&arguments, false, &flags), "expected IP addresses"));
}
